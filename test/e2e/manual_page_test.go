package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// manualExample is a fenced block of a page, with the markers before it.
type manualExample struct {
	line     int
	language string
	text     string
	file     string   // the name under which the block is saved; empty if the page gives none
	needs    []string // what it needs beyond the test's cluster; such a block is neither run nor saved
	setup    string   // commands that run before it, and that the page does not show
	prints   []string // texts in the output of an sh block
	daemon   string   // "controller" or "agent", whose configuration gets this HCL
}

// manualNeeds are the reasons for which an example is not run.
var manualNeeds = []string{
	"systemd",          // the packaged daemons, or the machine's own files
	"several machines", // more controllers, or other hosts
	"Slurm",
	"Kubernetes",
	"GPUs",
	"MPI",
	"containers", // an OCI runtime and an image
	"a registry",
	"a service",   // a database, an identity provider, a cloud or a mail server
	"a toolchain", // make in a checkout, or a compiler other than Go's
	"a data set",
	"a terminal",
}

// fileExtensions gives, for each language of files, the extension of their names. A text block is never saved.
var fileExtensions = map[string]string{
	"bash": "sh", "c": "c", "go": "go", "hcl": "hcl", "ini": "conf", "json": "json", "lua": "lua",
	"nginx": "conf", "python": "py", "sql": "sql", "text": "", "yaml": "yaml",
}

var (
	markerLine = regexp.MustCompile(`(?s)^<!--\s*([^:\s]*):?\s*(.*?)\s*-->$`)
	// The examples run as root, so a page that could reach beyond its directory and its cluster is not run at all.
	outsideTheTest = regexp.MustCompile(`(?m)` + strings.Join([]string{
		`(^|[\s=<>"':])(/(backup|data|etc|home|mnt|opt|root|run|scratch|srv|sys|usr|var)\b|~/)`,
		`://|\.example\.|:68\d\d\b`,
		`(^|[\s(])(ansible-playbook|apt|apt-get|authselect|cargo|dnf|kubectl|make|npm|pip|scp|semodule|ssh|sudo|systemctl)\s`,
		`\bgo (get|install)\b|\browel (agent|controller|init|join|reset|web)(\s|$)`,
	}, "|"))
	// A reader that leaves early kills the writer with SIGPIPE, or does not.
	dependsOnTiming = regexp.MustCompile(`(?m)^(\$ )?sleep |\| *(head|grep -q)\b`)
	shellComment    = regexp.MustCompile(`(?m)(^#!|\s# |^# ).*$`)
)

// parseExamples returns the blocks of a page, or every reason why the page cannot be followed.
func parseExamples(page string) (examples []manualExample, err error) {
	lines := strings.Split(page, "\n")
	var markers []string
	var paragraph string // the last one, which may name a file
	for i := 0; i < len(lines); i++ {
		line := strings.TrimSpace(lines[i])
		switch {
		case strings.HasPrefix(line, "<!--"):
			for !strings.HasSuffix(line, "-->") && i+1 < len(lines) {
				i++
				line += "\n" + strings.TrimSpace(lines[i])
			}
			markers = append(markers, line)
		case strings.HasPrefix(line, "```"):
			indent, language, _ := strings.Cut(lines[i], "```")
			length := slices.Index(lines[i+1:], indent+"```")
			if length < 0 {
				return nil, fmt.Errorf("line %d: the block is not closed", i+1)
			}
			example := manualExample{line: i + 1, language: language}
			for _, inside := range lines[i+1 : i+1+length] {
				example.text += strings.TrimPrefix(inside, indent) + "\n"
			}
			example.file = example.nameIn(paragraph)
			if problem := errors.Join(example.mark(markers), example.check()); problem != nil {
				err = errors.Join(err, fmt.Errorf("line %d: %w", i+1, problem))
			}
			examples = append(examples, example)
			markers, paragraph, i = nil, "", i+1+length
		case line != "":
			if markers != nil {
				return nil, fmt.Errorf("line %d: no block follows the marker %s", i+1, markers[0])
			}
			if i > 0 && lines[i-1] == "" {
				paragraph = ""
			}
			paragraph += line + "\n"
		}
	}
	return examples, err
}

// nameIn returns the file name that a comment in the block's first line gives, or else the paragraph's last one.
func (e manualExample) nameIn(paragraph string) string {
	extension := fileExtensions[e.language]
	if extension == "" {
		return ""
	}
	name := `([\w-]+\.` + extension + `)`
	if found := regexp.MustCompile(`^(?:#|--|//) ` + name + "\n").FindStringSubmatch(e.text); found != nil {
		return found[1]
	}
	if found := regexp.MustCompile("(?s).*`" + name + "`").FindStringSubmatch(paragraph); found != nil {
		return found[1]
	}
	return ""
}

func (e *manualExample) mark(markers []string) error {
	for _, marker := range markers {
		found := markerLine.FindStringSubmatch(marker)
		if found == nil {
			return fmt.Errorf("unknown marker %s", marker)
		}
		switch key, value := found[1], found[2]; key {
		case "needs":
			e.needs = append(e.needs, strings.Split(value, ", ")...)
		case "setup":
			e.setup += value + "\n"
		case "prints":
			e.prints = append(e.prints, value)
		case "daemon":
			e.daemon = value
		default:
			return fmt.Errorf("unknown marker %s", marker)
		}
	}
	return nil
}

func (e manualExample) check() error {
	for _, need := range e.needs {
		if !slices.Contains(manualNeeds, need) {
			return fmt.Errorf("unknown need %q: choose from %q", need, manualNeeds)
		}
	}
	_, isFile := fileExtensions[e.language]
	configuresDaemon := e.language == "hcl" && (e.daemon == "controller" || e.daemon == "agent")
	switch {
	case !isFile && !e.isCommands():
		return fmt.Errorf("unknown language %q", e.language)
	case e.prints != nil && e.language != "sh":
		return errors.New("prints is only for an sh block")
	case e.daemon != "" && !configuresDaemon:
		return errors.New("daemon is controller or agent, and only for an hcl block")
	case e.language == "json" && !json.Valid([]byte(e.text)):
		return errors.New("invalid JSON")
	case e.language == "console" && !strings.HasPrefix(e.text, "$ "):
		return errors.New("a console block must begin with a prompt")
	case e.needs != nil:
		return nil
	case e.language == "bash" && e.file == "":
		return errors.New("the script has no name: give one in the paragraph before it")
	}
	return e.checkCommands()
}

// checkCommands refuses commands that are not safe or not repeatable. It is a guard against mistakes, not a sandbox.
func (e manualExample) checkCommands() error {
	executed := e.isCommands() || e.language == "bash" || e.daemon != ""
	if !executed {
		return nil
	}
	withoutConsole := strings.NewReplacer("http://"+consoleAddress, "", "rowel web --listen "+consoleAddress, "")
	commands := withoutConsole.Replace(shellComment.ReplaceAllString(e.text, ""))
	if found := outsideTheTest.FindString(commands); found != "" {
		return fmt.Errorf("%q is outside the test: change the example, or say what it needs", strings.TrimSpace(found))
	}
	if found := dependsOnTiming.FindString(commands); found != "" && e.isCommands() {
		return fmt.Errorf("%q depends on timing", found)
	}
	return nil
}

func (e manualExample) isCommands() bool { return e.language == "sh" || e.language == "console" }

func (e manualExample) runs() bool { return e.isCommands() && e.needs == nil }

// showsOutput reports whether a page's output is what a command printed, apart from spacing and empty lines.
// "..." stands for any text within a line, and on a line of its own for any lines.
func showsOutput(shown, printed string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(singleSpaced(shown)) {
		if line == "...\n" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, `.*`))
		}
	}
	return regexp.MustCompile(`^` + pattern.String() + `$`).MatchString(singleSpaced(printed))
}

func singleSpaced(text string) string {
	var result strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			result.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	return result.String()
}
