package simulatecmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/simulatecmd"
)

// rowel is the program with only this package's command.
var rowel = clitest.NewProgram(func(command.Clock) []*cli.Command {
	return []*cli.Command{simulatecmd.Simulate()}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
