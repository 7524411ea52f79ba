package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/core"
)

func TestSlurmLinksMakeTheNamesOfSlurm(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	rowel(t, "slurm-links", dir).ok(t)
	rowel(t, "slurm-links", dir).ok(t) // they are there
	for _, name := range strings.Fields("sbatch srun salloc squeue sinfo scancel scontrol sacct sstat sprio sshare") {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
		if words := slurmcmd.ExpandProgramName([]string{filepath.Join(dir, name), "-x"}); newApp(nil).Command(words[1]) == nil || words[2] != "-x" {
			t.Errorf("%s is %q", name, words)
		}
	}
	if err := os.Remove(filepath.Join(dir, "squeue")); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "squeue"), "Slurm's own")
	rowel(t, "slurm-links", dir).fails(t, core.ExitCannotOpen, "squeue exists and is not a link to")
}
