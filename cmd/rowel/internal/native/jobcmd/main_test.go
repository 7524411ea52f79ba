package jobcmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
)

// rowel is the program with only this package's commands.
var rowel = clitest.NewProgram(func(now command.Clock) []*cli.Command {
	return []*cli.Command{
		jobcmd.Queue(now),
		jobcmd.Explain(now),
		jobcmd.Job(now),
		jobcmd.Cancel(),
		jobcmd.Hold(),
		jobcmd.Release(),
		jobcmd.Requeue(),
		jobcmd.Suspend(),
		jobcmd.Resume(),
		jobcmd.Update(now),
		jobcmd.History(now),
		jobcmd.Report(now),
	}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
