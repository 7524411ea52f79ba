package scontrol_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/litecmds"
	"github.com/rowelhq/rowel/core/config"
)

// rowel has the commands of rowel-lite, because scontrol runs some of them to make a change.
var rowel = clitest.NewProgram(func(now command.Clock) []*cli.Command {
	return litecmds.Set{Now: now, FormatSpec: config.FormatSpec}.All()
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
