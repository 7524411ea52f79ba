package slurmcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
)

// slurmNames are the supported Slurm commands, valid as subcommands and as program names.
var slurmNames = []string{
	"sbatch", "srun", "salloc", "squeue", "sinfo", "scancel", "scontrol", "sacct", "sstat", "sprio", "sshare", "sbcast",
	"sattach", "seff", "sacctmgr", "sdiag",
}

// ExpandProgramName turns a call through a Slurm link into a subcommand: "squeue -u alice" becomes "rowel squeue -u
// alice". It also handles --version and --usage, which all of Slurm's commands have.
func ExpandProgramName(words []string) []string {
	if name := filepath.Base(words[0]); slices.Contains(slurmNames, name) {
		words = append([]string{"rowel", name}, words[1:]...)
	}
	if len(words) < 3 || !slices.Contains(slurmNames, words[1]) {
		return words
	}
	for _, word := range words[2:] {
		switch {
		case word == "-V", len(word) >= len("--vers") && strings.HasPrefix("--version", word):
			return []string{"rowel", "version", "--slurm"}
		case word == "--usage":
			return []string{"rowel", words[1], "--help"}
		case word == "--", !strings.HasPrefix(word, "-"): // the rest may belong to a job's command
			return words
		}
	}
	return words
}

// SlurmLinks returns the command "rowel slurm-links".
func SlurmLinks() *cli.Command {
	return &cli.Command{
		Name:      "slurm-links",
		Category:  command.CategorySlurm,
		Usage:     "create symbolic links named after Slurm's commands",
		ArgsUsage: "DIR",
		Description: command.Manual(fmt.Sprintf(`Creates symbolic links to this program in DIR. Invoked through a link, rowel acts as that Slurm command.
DIR is created if needed. Existing links to this program are kept; any other file with such a name is an error.
The links are: %s.`, strings.Join(slurmNames, ", ")),
			"rowel slurm-links /usr/local/bin", command.ExitDone, "73 a link cannot be created", command.ExitUsage),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			program, err := os.Executable()
			if err != nil {
				return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
			}
			if err := os.MkdirAll(c.Args().First(), 0o755); err != nil {
				return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
			}
			for _, name := range slurmNames {
				if err := linkTo(program, filepath.Join(c.Args().First(), name)); err != nil {
					return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
				}
			}
			return nil
		},
	}
}

// linkTo creates a symbolic link. An identical existing link is not an error.
func linkTo(program, link string) error {
	err := os.Symlink(program, link)
	if !errors.Is(err, os.ErrExist) {
		return err
	}
	if target, err := os.Readlink(link); err == nil && target == program {
		return nil
	}
	return fmt.Errorf("%s exists and is not a link to %s: remove it first", link, program)
}
