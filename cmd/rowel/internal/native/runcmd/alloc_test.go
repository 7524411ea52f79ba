package runcmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
)

func TestAllocRunsItsCommandInTheDirectory(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	directory := t.TempDir()
	script := filepath.Join(directory, "where")
	if err := os.WriteFile(script, []byte("#!/bin/sh\npwd\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, invalid := range []string{directory + "/missing", script} {
		if c.Command("salloc", "-D", invalid, "true").Run() == nil {
			t.Errorf("%s was accepted", invalid)
		}
	}
	if jobs := c.Rowel("squeue", "-h", "-tall"); jobs != "" {
		t.Errorf("a refused command has left a job: %s", jobs)
	}
	if got := c.Rowel("salloc", "-Q", "-D", directory, "./where"); got != directory+"\n" {
		t.Errorf("got %q, want %s", got, directory)
	}
}
