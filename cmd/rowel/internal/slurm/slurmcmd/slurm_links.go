package slurmcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite"
	"github.com/rowelhq/rowel/core"
)

// slurmNames are the supported Slurm commands, valid as subcommands and as program names.
var slurmNames = []string{
	"sbatch", "srun", "salloc", "squeue", "sinfo", "scancel", "scontrol", "sacct", "sstat", "sprio", "sshare", "sbcast",
	"sattach", "seff", "sacctmgr", "sdiag", "sreport", "scrontab",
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
		case word == "--usage", word == "-u" && (words[1] == "sattach" || words[1] == "salloc" || words[1] == "sbatch"):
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
		Description: command.Manual(fmt.Sprintf(`Creates symbolic links in DIR that act as Slurm's commands. They lead to rowel-lite,
which starts faster, if it is beside this program and from the same build, and otherwise to this program.
DIR is created if needed. Existing links to either program are updated; any other file with such a name is an error.
The links are: %s.
It also links enroot, unless DIR has that name. The link runs the real enroot wherever PATH has one.`, strings.Join(slurmNames, ", ")),
			"rowel slurm-links /usr/local/bin", command.ExitDone, "73 a link cannot be created", command.ExitUsage),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			err := link(c.Args().First(), linkTo)
			if err == nil {
				err = linkEnroot(c.Args().First())
			}
			if err != nil {
				return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
			}
			return nil
		},
	}
}

// link creates a directory with a link for each of Slurm's commands.
func link(dir string, create func(program, link string) error) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if companion := lite.Open(); companion != nil {
		defer companion.Close()
		program = companion.Path()
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, name := range slurmNames {
		if err := create(program, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// LinkAll gives a daemon's own directory links for Slurm's commands and for rowel, which every user can run. It writes
// nothing if they are up to date, so a daemon can restart on a full disk.
func LinkAll(dir string) error {
	replace := func(program, link string) error {
		if target, _ := os.Readlink(link); target == program {
			return nil
		}
		return renameio.Symlink(program, link)
	}
	self, err := os.Executable()
	if err == nil {
		err = link(dir, replace)
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(dir, 0o755), replace(self, filepath.Join(dir, "rowel")))
}

// linkTo creates a symbolic link, or atomically replaces one that an earlier run made.
func linkTo(program, link string) error {
	err := os.Symlink(program, link)
	if !errors.Is(err, os.ErrExist) {
		return err
	}
	target, err := os.Readlink(link)
	switch {
	case err == nil && target == program:
		return nil
	case err == nil && isOwn(target):
		return renameio.Symlink(program, link)
	}
	return fmt.Errorf("%s exists and is not a link to %s: remove it first", link, program)
}

// isOwn reports whether path is this program or the rowel-lite beside it, which need not exist any more.
func isOwn(path string) bool {
	self, err := os.Executable()
	return err == nil && (path == self || path == filepath.Join(filepath.Dir(self), lite.Name))
}
