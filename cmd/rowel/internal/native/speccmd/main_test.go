package speccmd_test

import (
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/speccmd"
)

// rowel is the program with only this package's commands.
var rowel = clitest.NewProgram(func(command.Clock) []*cli.Command {
	return []*cli.Command{speccmd.Apply(), speccmd.Export()}
})

func TestMain(m *testing.M) { os.Exit(clitest.Main(m)) }
