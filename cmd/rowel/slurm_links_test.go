package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/slurmcmd"
	"github.com/rowelhq/rowel/core"
)

func TestSlurmLinksMakeTheNamesOfSlurm(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	rowel.Run(t, "slurm-links", dir).OK(t)
	rowel.Run(t, "slurm-links", dir).OK(t) // they are there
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
	clitest.WriteFile(t, filepath.Join(dir, "squeue"), "Slurm's own")
	rowel.Run(t, "slurm-links", dir).Fails(t, core.ExitCannotOpen, "squeue exists and is not a link to")
}
