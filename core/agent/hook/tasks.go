package hook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/internal/jobenv"
)

// Tasks are the programs that a node has run around each task, as its user.
type Tasks struct {
	Prolog, Epilog string        // paths; empty: none
	Timeout        time.Duration // of each
	Commands       string        // the directory that comes first in their PATH; empty: none
}

// Names of the variables by which the processes of a job know them.
const (
	prologVariable   = "ROWEL_HOOK_TASK_PROLOG"
	epilogVariable   = "ROWEL_HOOK_TASK_EPILOG"
	timeoutVariable  = "ROWEL_HOOK_TIMEOUT"
	commandsVariable = "ROWEL_HOOK_COMMANDS"
)

// OfNode reports whether a variable says what hooks a node has: other nodes may have others.
func OfNode(variable string) bool { return strings.HasPrefix(variable, "ROWEL_HOOK_") }

// Variables returns what tells the processes of a job about the hooks, nothing if there are none.
func (t Tasks) Variables() (variables []string) {
	for _, v := range [][2]string{{prologVariable, t.Prolog}, {epilogVariable, t.Epilog}} {
		if v[1] != "" {
			variables = append(variables, v[0]+"="+v[1])
		}
	}
	if len(variables) > 0 {
		variables = append(variables, timeoutVariable+"="+t.Timeout.String(), commandsVariable+"="+t.Commands)
	}
	return variables
}

// Here returns the hooks of the node where this process is a part of a job.
func Here() Tasks {
	timeout, _ := time.ParseDuration(os.Getenv(timeoutVariable)) // not set: there are none
	return Tasks{Prolog: os.Getenv(prologVariable), Epilog: os.Getenv(epilogVariable), Timeout: timeout, Commands: os.Getenv(commandsVariable)}
}

// Environment returns the environment of the hooks for that of their task.
func (t Tasks) Environment(task []string) []string {
	if t.Commands == "" {
		return slices.Clip(task)
	}
	path := "/usr/local/bin:/usr/bin:/bin"
	for _, variable := range task {
		if value, is := strings.CutPrefix(variable, "PATH="); is {
			path = value
		}
	}
	priority, _ := unix.Getpriority(unix.PRIO_PROCESS, 0) // 20 minus the nice value, which the task inherits
	defaults := []string{"SLURM_CONF=" + jobenv.SlurmConf(), fmt.Sprint("SLURM_PRIO_PROCESS=", 20-priority)}
	return jobenv.Merge([]string{"PATH=" + t.Commands + ":" + path}, task, defaults, ulimit.Variables(task))
}

// WithoutCommands removes that directory from a prolog's output, so that "export PATH=$PATH:..." does not pass it on.
func (t Tasks) WithoutCommands(output string) string {
	if t.Commands == "" {
		return output
	}
	return strings.ReplaceAll(output, t.Commands+":", "")
}

// Before runs the prolog of a task and returns the environment that the task is to have. What the
// prolog prints for it goes to out.
func (t Tasks) Before(environment []string, directory string, out io.Writer) ([]string, error) {
	if t.Prolog == "" {
		return environment, nil
	}
	said, err := t.run(TaskProlog, t.Prolog, environment, directory)
	if err != nil {
		return nil, fmt.Errorf("task prolog %s: %w", t.Prolog, err)
	}
	environment, printed := Amend(environment, t.WithoutCommands(said))
	_, err = io.WriteString(out, printed)
	return environment, err
}

// After runs the epilog of a task.
func (t Tasks) After(environment []string, directory string) error {
	if t.Epilog == "" {
		return nil
	}
	if _, err := t.run(TaskEpilog, t.Epilog, environment, directory); err != nil {
		return fmt.Errorf("task epilog %s: %w", t.Epilog, err)
	}
	return nil
}

// run runs a hook to its end. What it leaves running ends with the job.
func (t Tasks) run(moment, path string, environment []string, directory string) (said string, err error) {
	// A file, not a pipe: what the hook leaves running cannot hold it open.
	fd, err := unix.MemfdCreate("hook", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("create output file: %w", err)
	}
	output := os.NewFile(uintptr(fd), "output")
	defer output.Close()
	ctx, cancel := context.WithTimeout(context.Background(), t.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path)
	cmd.Dir, cmd.Env = directory, append(t.Environment(environment), Moment(moment)...)
	cmd.Stdout, cmd.Stderr = output, output
	err = cmd.Run()
	if ctx.Err() != nil {
		return "", fmt.Errorf("timed out after %v", t.Timeout)
	}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return "", err
	}
	text, err := io.ReadAll(io.NewSectionReader(output, 0, MaxOutput))
	if err != nil {
		return "", fmt.Errorf("read output: %w", err)
	}
	return string(text), Verdict(unix.WaitStatus(cmd.ProcessState.Sys().(syscall.WaitStatus)), string(text))
}
