package plugincmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
)

// rowel is the program with only this package's command.
var rowel = clitest.NewProgram(func(command.Clock) []*cli.Command {
	return []*cli.Command{plugincmd.Plugin()}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
