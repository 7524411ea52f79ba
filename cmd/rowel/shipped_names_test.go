package main

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestAFileThatHidesAShippedPluginIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "predict", "earlier results")
	rowel.Run(t, "simulate", "--policy", "predict").Fails(t, core.ExitBadInput, "the file ./predict is not")
	rowel.Run(t, "plugin", "check", "predict").Fails(t, core.ExitBadInput, "the file ./predict is not")
}
