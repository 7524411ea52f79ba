package importcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
)

// WriteFiles writes nothing if one of the files exists, unless --force is given.
func WriteFiles(c *cli.Context, dir string, files []slurmimport.File, mode os.FileMode) error {
	for _, file := range files {
		path := filepath.Join(dir, file.Name)
		if _, err := os.Lstat(path); err == nil && !c.Bool("force") {
			return &command.ExitError{
				Code: core.ExitCannotOpen,
				Err:  fmt.Errorf("file exists: %s; choose another --output, or give --force to replace it", path),
			}
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	for _, file := range files {
		if err := command.ReplaceFile(filepath.Join(dir, file.Name), file.Contents, mode); err != nil {
			return err
		}
	}
	return nil
}

// OtherAgentFiles returns the paths of the agents' files in a directory that are not among an import's.
func OtherAgentFiles(dir string, files []slurmimport.File) (paths []string) {
	entries, _ := os.ReadDir(dir) // a new directory has none
	for _, entry := range entries {
		isAgents, _ := filepath.Match("agent-*.hcl", entry.Name())
		isWritten := slices.ContainsFunc(files, func(file slurmimport.File) bool { return file.Name == entry.Name() })
		if isAgents && !isWritten {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// RemoveFiles removes the files that exist.
func RemoveFiles(paths []string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
		}
	}
	return nil
}

// FormatNotes lists the notes by kind, one a line.
func FormatNotes(notes []slurmimport.Note) string {
	var b strings.Builder
	for i, n := range notes {
		if i == 0 || n.Kind != notes[i-1].Kind {
			fmt.Fprintf(&b, "%s:\n", n.Kind.Heading())
		}
		b.WriteString(view.Printable(n.String()) + "\n")
		if i == len(notes)-1 || n.Kind != notes[i+1].Kind {
			b.WriteString("\n")
		}
	}
	return b.String()
}

func formatSummary(result *slurmimport.Result, files []fileOutput) string {
	var b strings.Builder
	for _, file := range files {
		if b.WriteString("Wrote " + file.Path); file.Nodes != nil && *file.Nodes == core.AllNodes {
			b.WriteString(" for dynamic nodes")
		} else if file.Nodes != nil {
			b.WriteString(" for " + *file.Nodes)
		}
		b.WriteString("\n")
	}
	spec := result.Spec
	fmt.Fprintf(&b, "Partitions: %d, QOS: %d, accounts: %d, users: %d\n",
		len(spec.Partitions), len(spec.QOS), len(spec.Accounts), len(spec.Users))
	counts := map[slurmimport.Kind]int{}
	for _, n := range result.Notes {
		counts[n.Kind]++
	}
	for _, kind := range slurmimport.Kinds() {
		fmt.Fprintf(&b, "%s: %d\n", kind.Heading(), counts[kind])
	}
	return b.String()
}
