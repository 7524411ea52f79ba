// Package hook defines the environment and the output protocol of prologs and epilogs, and runs task prologs
// and task epilogs. Package shim runs the job's own prolog and epilog.
package hook

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/environ"
)

// Slurm's names of the moments at which a hook runs, as SLURM_SCRIPT_CONTEXT has them.
const (
	Prolog     = "prolog_slurmd"
	Epilog     = "epilog_slurmd"
	TaskProlog = "prolog_task"
	TaskEpilog = "epilog_task"
)

// MaxOutput bounds what is read of a hook's output.
const MaxOutput = 64 << 10

// Moment returns the variables that tell a hook when it runs.
func Moment(moment string) []string {
	return []string{"SLURM_SCRIPT_CONTEXT=" + moment, "ROWEL_SCRIPT_CONTEXT=" + moment}
}

// Verdict returns in words, with its last line, how a hook failed; nil: it did not.
func Verdict(status unix.WaitStatus, output string) error {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	last := lines[len(lines)-1]
	if last != "" {
		last = fmt.Sprintf(": %.1024s", strings.ToValidUTF8(last, "\uFFFD"))
	}
	switch {
	case status.Signaled():
		return errors.New("killed by " + unix.SignalName(status.Signal()) + last)
	case status.ExitStatus() != 0:
		return fmt.Errorf("exit code %d%s", status.ExitStatus(), last)
	}
	return nil
}

// Amend changes an environment as the output of a task prolog says: "export NAME=value"
// and "unset NAME". Lines of "print ..." go to the output of what comes after it.
func Amend(environment []string, said string) (amended []string, printed string) {
	amended = environment
	for line := range strings.Lines(said) {
		word, rest, _ := strings.Cut(strings.TrimRight(line, "\n"), " ")
		name, _, assigned := strings.Cut(rest, "=")
		switch {
		case word == "export" && assigned && name != "":
			amended = append(environ.Without(amended, name), rest)
		case word == "unset" && rest != "":
			amended = environ.Without(amended, rest)
		case word == "print":
			printed += rest + "\n"
		}
	}
	return amended, printed
}
