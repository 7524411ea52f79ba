package clustercmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/clustercmd"
)

// rowel is the program with only this package's commands.
var rowel = clitest.NewProgram(func(now command.Clock) []*cli.Command {
	return []*cli.Command{
		clustercmd.Nodes(),
		clustercmd.Node(now),
		clustercmd.Reservation(now),
		clustercmd.Limits(),
		clustercmd.Member(),
		clustercmd.Status(),
		clustercmd.Events(now),
		clustercmd.Top(now),
	}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
