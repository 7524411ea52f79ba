package daemoncmd

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
)

// operatorProgram is a separate binary because the Kubernetes libraries are larger than all of rowel.
const operatorProgram = "rowel-operator"

// Operator returns the command "rowel operator".
func Operator() *cli.Command {
	return &cli.Command{
		Name:      "operator",
		Usage:     "run the Kubernetes operator, which runs jobs as pods",
		ArgsUsage: "[ARGUMENT...]",
		Description: `Executes rowel-operator, from rowel's directory or PATH, with the same arguments.
"rowel operator --help" lists them. See docs/kubernetes.md.

EXAMPLE
  rowel operator --address rowel-client:6817 --ca ca.pem --cert rowel-operator.pem --key rowel-operator.key

EXIT STATUS
  N    the exit code of rowel-operator
  69   rowel-operator is not installed`,
		Action: func(c *cli.Context) error {
			program, err := findOperator()
			if err != nil {
				return err
			}
			return syscall.Exec(program, append([]string{operatorProgram}, c.Args().Slice()...), os.Environ())
		},
	}
}

func findOperator() (string, error) {
	if self, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(self), operatorProgram)
		if _, err := os.Stat(beside); !errors.Is(err, fs.ErrNotExist) {
			return beside, err
		}
	}
	program, err := exec.LookPath(operatorProgram)
	if err != nil {
		return "",
			core.Errorf(core.Unavailable, "%s not found beside rowel or on PATH: use the container image, or build it with `make operator`", operatorProgram)
	}
	return program, nil
}
