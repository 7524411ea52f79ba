// Package slurmlive reads and changes a running Slurm through its own commands, for "rowel import slurm". It never
// opens Slurm's database or state files.
package slurmlive

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Slurm is an installation of Slurm's commands.
type Slurm struct {
	Dir  string // of the commands
	Conf string // slurm.conf; "": the commands find it
}

// Find returns the installation in dir or, if that is "", the first in PATH. It skips Rowel's commands of the same names.
func Find(dir string) (*Slurm, error) {
	candidates, where := []string{dir}, dir
	if dir == "" {
		candidates, where = filepath.SplitList(os.Getenv("PATH")), "PATH"
	}
	for _, candidate := range candidates {
		target, err := filepath.EvalSymlinks(filepath.Join(candidate, "scontrol"))
		if err != nil || strings.HasPrefix(filepath.Base(target), "rowel") || candidate == "" {
			continue
		}
		candidate, err = filepath.Abs(candidate)
		return &Slurm{Dir: candidate}, err
	}
	return nil, fmt.Errorf("found no scontrol of Slurm in %s: give the directory of Slurm's commands with --slurm-bin", where)
}

// optionVariables are the prefixes of variables that change what the commands select or print.
var optionVariables = []string{
	"SACCT_", "SACCTMGR_", "SCONTROL_", "SINFO_", "SPRIO_", "SQUEUE_", "SSHARE_", "SBATCH_", "SLURM_CLUSTERS=", "SLURM_JSON=", "SLURM_YAML=",
}

// Command prepares a command. Whatever the caller's environment, it reads and prints times in UTC, and lists in full.
func (s *Slurm) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.Dir, name), args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(optionVariables, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
	cmd.Env = append(cmd.Env, "TZ=UTC", "LC_ALL=C", "SLURM_TIME_FORMAT=standard", "SLURM_BITSTR_LEN=0")
	if s.Conf != "" {
		cmd.Env = append(cmd.Env, "SLURM_CONF="+s.Conf)
	}
	return cmd
}

// Output runs a command and returns its standard output. An error includes the command's message.
func (s *Slurm) Output(ctx context.Context, name string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := s.Command(ctx, name, args...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		message := bytes.TrimSpace(stderr.Bytes())
		if len(message) == 0 {
			message = bytes.TrimSpace(stdout)
		}
		return "", core.Errorf(core.Unavailable, "run Slurm's %s %.200s: %w: %.500s", name, strings.Join(args, " "), err, message)
	}
	return string(stdout), nil
}
