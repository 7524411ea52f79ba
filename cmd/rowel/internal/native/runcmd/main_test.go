package runcmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
)

// rowel is the program with only this package's commands.
var rowel = clitest.NewProgram(func(now command.Clock) []*cli.Command {
	return []*cli.Command{
		runcmd.Submit(now),
		runcmd.Run(now),
		runcmd.Attach(),
		runcmd.Logs(),
		runcmd.Wait(now),
	}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
