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
)

// Tasks are the programs that a node has run around each task, as its user.
type Tasks struct {
	Prolog, Epilog string        // paths; empty: none
	Timeout        time.Duration // of each
}

// Names of the variables by which the processes of a job know them.
const (
	prologVariable  = "ROWEL_HOOK_TASK_PROLOG"
	epilogVariable  = "ROWEL_HOOK_TASK_EPILOG"
	timeoutVariable = "ROWEL_HOOK_TIMEOUT"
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
		variables = append(variables, timeoutVariable+"="+t.Timeout.String())
	}
	return variables
}

// Here returns the hooks of the node where this process is a part of a job.
func Here() Tasks {
	timeout, _ := time.ParseDuration(os.Getenv(timeoutVariable)) // not set: there are none
	return Tasks{Prolog: os.Getenv(prologVariable), Epilog: os.Getenv(epilogVariable), Timeout: timeout}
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
	environment, printed := Amend(environment, said)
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
	program := exec.CommandContext(ctx, path)
	program.Dir, program.Env = directory, append(slices.Clip(environment), Moment(moment)...)
	program.Stdout, program.Stderr = output, output
	err = program.Run()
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
	return string(text), Verdict(unix.WaitStatus(program.ProcessState.Sys().(syscall.WaitStatus)), string(text))
}
