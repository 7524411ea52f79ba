package sharedconf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/rogpeppe/go-internal/diff"

	"github.com/rowelhq/rowel/core/config"
)

// entry is a key, or a command, as a block of the document has it.
type entry struct {
	key  string // dotted
	text string // whole lines, without the blocks around them
}

func entryOf(setting config.Setting) entry {
	if name, isCommand := strings.CutPrefix(setting.Key, "command."); isCommand {
		return entry{key: setting.Key, text: fmt.Sprintf("command %q {\n%s\n}\n", name, setting.Value)}
	}
	name := setting.Key[strings.LastIndex(setting.Key, ".")+1:]
	return entry{key: setting.Key, text: name + " = " + setting.Value + "\n"}
}

// blocksOf returns the names of the blocks around a key.
func blocksOf(key string) []string {
	if strings.HasPrefix(key, "command.") {
		return nil
	}
	names := strings.Split(key, ".")
	return names[:len(names)-1]
}

// section returns a block with entries, sorted by key. It is empty without any.
func section(header string, entries []entry) string {
	if len(entries) == 0 {
		return ""
	}
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	var text strings.Builder
	var open []string
	for _, e := range entries {
		wanted, common := blocksOf(e.key), 0
		for common < min(len(open), len(wanted)) && open[common] == wanted[common] {
			common++
		}
		text.WriteString(strings.Repeat("}\n", len(open)-common))
		for _, name := range wanted[common:] {
			text.WriteString(name + " {\n")
		}
		text.WriteString(e.text)
		open = wanted
	}
	return header + " {\n" + text.String() + strings.Repeat("}\n", len(open)+1)
}

func nodesHeader(list string) string { return fmt.Sprintf("%s %q", config.NodesBlock, list) }

func format(text string) string { return string(hclwrite.Format([]byte(text))) }

func withImportedBlock(document, block string) (string, error) {
	shared, err := config.ParseShared(SourceName, []byte(document))
	if err != nil {
		return "", err
	}
	if start, end := shared.Imported(); end > 0 {
		return document[:start] + block + document[end:], nil
	}
	return appendBlock(document, block+"\n"), nil
}

// KeepImport returns a new document with the imported block of the present one, unless it has its own.
func KeepImport(next, present string) (string, error) {
	own, err := config.ParseShared(SourceName, []byte(next))
	if err != nil {
		return "", err
	}
	earlier, err := config.ParseShared(SourceName, []byte(present))
	if _, end := own.Imported(); end > 0 || err != nil { // so that an unreadable document can be replaced
		return next, nil
	}
	if start, end := earlier.Imported(); end > 0 {
		return appendBlock(next, present[start:end]+"\n"), nil
	}
	return next, nil
}

// ChangesImport reports whether two documents have different imported blocks.
func ChangesImport(present, next string) bool {
	blockOf := func(document string) string {
		shared, err := config.ParseShared(SourceName, []byte(document))
		if err != nil {
			return ""
		}
		start, end := shared.Imported()
		return format(document[start:end])
	}
	return blockOf(present) != "" && blockOf(present) != blockOf(next)
}

// ChangedImportedCommands returns the controllers' commands from slurm.conf that only one of two documents defines.
func ChangedImportedCommands(present, next string) []string {
	before, importedBefore := controllerCommands(present)
	after, importedAfter := controllerCommands(next)
	return slices.DeleteFunc(slices.Concat(importedBefore, importedAfter), func(name string) bool {
		return slices.Contains(before, name) == slices.Contains(after, name)
	})
}

// controllerCommands returns the names of the controllers' commands, and those of them that only the imported block has.
func controllerCommands(document string) (all, imported []string) {
	shared, err := config.ParseShared(SourceName, []byte(document))
	if err != nil {
		return nil, nil
	}
	own := shared.SiteFor(config.ControllerDaemon, "").Commands
	for _, command := range shared.For(config.ControllerDaemon, "").Commands {
		all = append(all, command.Name)
		if !slices.ContainsFunc(own, func(c config.Command) bool { return c.Name == command.Name }) {
			imported = append(imported, command.Name)
		}
	}
	return all, imported
}

func appendBlock(document, block string) string {
	if strings.TrimSpace(document) == "" {
		return block
	}
	return strings.TrimRight(document, "\n") + "\n\n" + block
}

// CheckSyntax returns what is wrong with a document, apart from its values. name is for messages.
func CheckSyntax(name, document string) error {
	_, err := config.ParseShared(name, []byte(document))
	return err
}

// IsBlank reports whether a valid document has only comments.
func IsBlank(document string) bool {
	file, _ := hclwrite.ParseConfig([]byte(document), "", hcl.InitialPos)
	return file == nil || len(file.Body().Attributes())+len(file.Body().Blocks()) == 0
}

// Check returns all that is wrong with a document. name is for messages.
func Check(name, document string) error {
	shared, err := config.ParseShared(name, []byte(document))
	if err != nil {
		return err
	}
	return shared.Check()
}

// Diff returns the unified difference between a version and the next text, or "".
func Diff(version uint64, before, after string) string {
	text := string(diff.Diff(fmt.Sprint("version ", version), []byte(before), fmt.Sprint("version ", version+1), []byte(after)))
	_, hunks, _ := strings.Cut(text, "\n") // the first line is a command
	return hunks
}
