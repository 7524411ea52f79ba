package importcmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
)

func TestAnEditedFileIsKept(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.hcl")
	pass := func(run move.Run, contents, wantFile, wantReport string) {
		t.Helper()
		report := ""
		run.Dir, run.Report = dir, func(item move.Item) { report += map[bool]string{false: "write", true: "left"}[item.Left] }
		err := updateFiles(&run, []slurmimport.File{{Name: "a.hcl", Contents: []byte(contents)}})
		if file, _ := os.ReadFile(path); err != nil || string(file) != wantFile || report != wantReport {
			t.Errorf("import of %q: file %q, report %q, %v; want %q, %q", contents, file, report, err, wantFile, wantReport)
		}
	}
	pass(move.Run{DryRun: true}, "1", "", "write")
	pass(move.Run{}, "1", "1", "write")
	pass(move.Run{}, "1", "1", "")
	pass(move.Run{}, "2", "2", "write")
	if err := os.WriteFile(path, []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	pass(move.Run{}, "2", "edited", "")
	pass(move.Run{}, "3", "edited", "left")
	pass(move.Run{Force: true}, "3", "3", "write")
}
