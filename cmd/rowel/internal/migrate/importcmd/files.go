package importcmd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
)

// manifestFile is in the output directory.
const manifestFile = ".manifest.json"

// manifest describes the files as the import last wrote them.
type manifest struct {
	Port       int               `json:"port"`
	LoginNodes string            `json:"login_nodes"`
	Checksums  map[string]string `json:"checksums"` // by which it recognizes an edited file
}

// readManifest returns an empty manifest if there is no valid one. Every file that differs then counts as edited.
func readManifest(dir string) (m manifest, text []byte) {
	text, _ = os.ReadFile(filepath.Join(dir, manifestFile))
	if json.Unmarshal(text, &m) != nil || m.Checksums == nil {
		m = manifest{Checksums: map[string]string{}}
	}
	return m, text
}

// importFiles is the part "files".
func importFiles(ctx context.Context, run *move.Run) error {
	result, err := config.Convert(ctx, run)
	if err != nil {
		return err
	}
	report := slurmimport.File{Name: "report.txt", Contents: []byte(FormatNotes(result.Notes))}
	return updateFiles(run, append(slices.Clip(result.Files), report))
}

// updateFiles writes the files that differ. It keeps one that the operator has edited, unless --force is given.
func updateFiles(run *move.Run, files []slurmimport.File) error {
	m, before := readManifest(run.Dir)
	m.Port, m.LoginNodes = run.Input.Port, run.Input.LoginNodes
	written, checksum := m.Checksums, func(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }
	write := func(path string, contents []byte) error {
		if run.DryRun {
			return nil
		}
		if err := os.MkdirAll(run.Dir, 0o755); err != nil {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
		}
		return command.ReplaceFile(path, contents, 0o644)
	}
	for _, file := range files {
		item := move.Item{Part: "files", Subject: filepath.Join(run.Dir, file.Name), Text: "write"}
		if file.Nodes != "" {
			item.Text += " for the nodes " + file.Nodes
		}
		present, err := os.ReadFile(item.Subject)
		switch edited := err == nil && checksum(present) != written[file.Name] && !run.Force; {
		case err == nil && bytes.Equal(present, file.Contents):
		case edited && checksum(file.Contents) == written[file.Name]:
		case edited:
			item.Text, item.Left = "the file was edited, and Slurm's configuration has changed: give --force to replace it", true
			run.Report(item)
			continue
		default:
			if err := write(item.Subject, file.Contents); err != nil {
				return err
			}
			run.Report(item)
		}
		written[file.Name] = checksum(file.Contents)
	}
	after, err := json.Marshal(m)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	return write(filepath.Join(run.Dir, manifestFile), after)
}
