package hook

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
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
	null, err := os.Open(os.DevNull)
	if err != nil {
		return "", err
	}
	defer null.Close()
	status, err := runWithin(t.Timeout, &spawn.Command{
		Args: []string{path}, Env: withoutRepeats(append(t.Environment(environment), Moment(moment)...)), Dir: directory,
		Files: []*os.File{null, output, output}, OnlyFiles: true, Attached: true,
	})
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.NewSectionReader(output, 0, MaxOutput))
	if err != nil {
		return "", fmt.Errorf("read output: %w", err)
	}
	return string(text), Verdict(status, string(text))
}

// withoutRepeats keeps the last value of each variable.
func withoutRepeats(environment []string) []string {
	slices.Reverse(environment)
	return jobenv.Merge(environment)
}

// runWithin runs a program, which it finds in this process's PATH. It gives up on one whose start hangs too.
func runWithin(limit time.Duration, c *spawn.Command) (unix.WaitStatus, error) {
	var calls userfs.Calls
	c.PID = new(int32)
	status, err := userfs.Get(calls.Within(max(limit, 1)), c.Args[0], func() (status unix.WaitStatus, err error) {
		runtime.LockOSThread() // the child dies with this thread
		defer runtime.UnlockOSThread()
		c.Path = c.Args[0]
		if !strings.Contains(c.Path, "/") {
			if c.Path, err = exec.LookPath(c.Path); err != nil {
				return 0, err
			}
		}
		pid, err := spawn.Start(c)
		if err != nil {
			return 0, err
		}
		for err = unix.EINTR; err == unix.EINTR; {
			_, err = unix.Wait4(pid, &status, 0, nil)
		}
		atomic.StoreInt32(c.PID, 0)
		return status, err
	})
	if errors.As(err, new(*userfs.HangError)) {
		c.Kill()
		return 0, fmt.Errorf("timed out after %v", limit)
	}
	return status, err
}
