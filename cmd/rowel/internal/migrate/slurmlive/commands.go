// Package slurmlive reads and changes a running Slurm through its own commands, for "rowel import slurm". Of
// Slurm's state files it reads only what no command prints, and it never opens the database.
package slurmlive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Slurm is an installation of Slurm's commands.
type Slurm struct {
	Dir  string // of the commands
	Conf string // slurm.conf; "": the commands find it

	UnixTimes bool // the commands print times as seconds since 1970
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
	"SACCT_", "SACCTMGR_", "SCONTROL_", "SINFO_", "SPRIO_", "SQUEUE_", "SSHARE_", "SBATCH_", "SCANCEL_",
	"SLURM_CLUSTERS=", "SLURM_JSON=", "SLURM_YAML=",
}

// Runner runs one of Slurm's commands.
type Runner func(ctx context.Context, stdin string, stdout io.Writer, name string, args ...string) error

// Run is a Runner. Whatever the caller's environment, the command reads and prints times in UTC, and lists in full.
// An error includes its message.
func (s *Slurm) Run(ctx context.Context, stdin string, stdout io.Writer, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(s.Dir, name), args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(optionVariables, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
	cmd.Env = append(cmd.Env, "TZ=UTC", "LC_ALL=C", "SLURM_TIME_FORMAT=standard", "SLURM_BITSTR_LEN=0")
	if s.UnixTimes {
		cmd.Env = append(cmd.Env, "SLURM_TIME_FORMAT=%s")
	}
	if s.Conf != "" {
		cmd.Env = append(cmd.Env, "SLURM_CONF="+s.Conf)
	}
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // it must not release a job under the next import
	cmd.Cancel = func() error {
		cmd.WaitDelay = time.Second // for a wrapper's children; if set earlier, it would cut the output of a slow reader short
		return cmd.Process.Kill()
	}
	err := cmd.Run()
	if err == nil {
		return nil
	}
	if out, kept := stdout.(fmt.Stringer); kept && stdin == "" && name != "sacct" && stderr.Len() == 0 { // never a user's script
		stderr.WriteString(out.String())
	}
	return core.Errorf(core.Unavailable, "run Slurm's %s %.200s: %w: %.500s", name, strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
}

// Output runs a command without input, and returns its standard output.
func (s *Slurm) Output(ctx context.Context, name string, args ...string) (string, error) {
	return Runner(s.Run).Output(ctx, "", name, args...)
}

// Output returns a command's standard output, also after an error.
func (run Runner) Output(ctx context.Context, stdin, name string, args ...string) (string, error) {
	var out strings.Builder
	err := run(ctx, stdin, &out, name, args...)
	return out.String(), err
}
