package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/filecopy"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
)

// librarySuffix makes the directory for a program's shared libraries out of the path of its copy.
const librarySuffix = "_libs"

// transfer copies a file to nodes of a job, for sbcast and srun --bcast. Its destination is absolute.
type transfer struct {
	batch.Broadcast
	job         *allocation
	nodes       []string // none: all of the job's
	environment []string

	force, keepTimes, verbose bool
	timeout                   time.Duration // without progress; 0: none
}

// run copies the file, and then its libraries. Each takes a step.
func (t *transfer) run(ctx context.Context, c *cli.Context, source *os.File) error {
	libraries, err := t.libraries(ctx, source.Name())
	if err != nil {
		return err
	}
	name := filepath.Base(source.Name())
	// The check is a step of its own: on a shared file system, one node would take another's copy for an older file.
	if !t.force {
		if err := t.step(ctx, c, nil, name, "--check"); err != nil {
			return err
		}
	}
	if err := t.step(ctx, c, source, name); err != nil {
		return err
	}
	for _, path := range libraries {
		library, err := filecopy.Open(path)
		if err != nil {
			return core.Errorf(core.Invalid, "--send-libs: %w", err)
		}
		if err := cmp.Or(t.step(ctx, c, library, name, "--library="+filepath.Base(path)), library.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (t *transfer) libraries(ctx context.Context, program string) ([]string, error) {
	if !t.Libraries {
		return nil, nil
	}
	libraries, err := filecopy.Libraries(ctx, program)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "--send-libs: %w", err)
	}
	return slices.DeleteFunc(libraries, t.Excludes), nil
}

// step runs receive-file on the nodes, and sends it the file unless that is nil.
func (t *transfer) step(ctx context.Context, c *cli.Context, file *os.File, name string, options ...string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wrote := func() {}
	if t.timeout > 0 {
		stalled := time.AfterFunc(t.timeout, func() { cancel(fmt.Errorf("sbcast: timeout: no progress for %v", t.timeout)) })
		defer stalled.Stop()
		wrote = func() { stalled.Reset(t.timeout) }
	}
	var stdin io.Reader
	if file != nil {
		stream, sender := io.Pipe()
		defer stream.Close()
		how := filecopy.Options{KeepTimes: t.keepTimes, Compress: t.Compress}
		go func() { sender.CloseWithError(filecopy.Send(progressWriter{sender, wrote}, file, how)) }()
		stdin = stream
	}
	argv := append([]string{"/proc/self/exe", "receive-file", fmt.Sprint("--verbose=", t.verbose)}, options...)
	err := t.job.runUtilityStep(ctx, c, "sbcast", t.nodes, append(argv, "--", t.Destination, name), t.environment, stdin)
	if err != nil && ctx.Err() != nil {
		return &command.ExitError{Code: core.ExitFailure, Err: context.Cause(ctx)}
	}
	return err
}

// progressWriter calls progress after each write.
type progressWriter struct {
	io.Writer
	progress func()
}

func (w progressWriter) Write(p []byte) (int, error) {
	defer w.progress()
	return w.Writer.Write(p)
}

// broadcastProgram copies the program of one part of a step to its nodes, and makes the call run the copy.
func (a *allocation) broadcastProgram(
	ctx context.Context, c *cli.Context, how batch.Broadcast, call *step.Call, part int, variables []string,
) error {
	program := call.Argv[0]
	if found, err := exec.LookPath(program); err == nil {
		program = found
	} else if !filepath.IsAbs(program) {
		program = filepath.Join(call.Directory, program)
	}
	source, err := filecopy.Open(program)
	if err != nil {
		return core.Errorf(core.Invalid, "--bcast: %w", err)
	}
	defer source.Close()
	whole := *a
	whole.named = nil // --het-group may name other components than --jobid
	t := transfer{Broadcast: how, job: &whole, environment: call.Environment, force: true, keepTimes: true}
	nodes := cmp.Or(lastValue(variables, step.PartNodesVariable), lastValue(variables, "SLURM_STEP_NODELIST"))
	if t.nodes, err = core.ExpandHosts(nodes); err != nil {
		return err
	}
	if strings.HasSuffix(t.Destination, "/") {
		t.Destination += fmt.Sprintf("slurm_bcast_%d.%s", a.job, cmp.Or(lastValue(variables, "SLURM_STEP_ID"), step.NewName()))
		if part > 0 { // the directory may be shared
			t.Destination += fmt.Sprint("+", part)
		}
	}
	if !filepath.IsAbs(t.Destination) {
		t.Destination = filepath.Join(call.Directory, t.Destination)
	}
	if info, err := os.Stat(t.Destination); err == nil && info.IsDir() {
		return core.Errorf(core.Invalid, "--bcast: %s is a directory: end it with a slash", t.Destination)
	}
	call.Argv = append([]string{t.Destination}, call.Argv[1:]...)
	if how.Libraries {
		const name = "LD_LIBRARY_PATH"
		path := strings.TrimSuffix(t.Destination+librarySuffix+":"+lastValue(call.Environment, name), ":")
		others := slices.DeleteFunc(slices.Clone(call.Environment), func(v string) bool { return strings.HasPrefix(v, name+"=") })
		call.Environment = append(others, name+"="+path)
	}
	return t.run(ctx, c, source)
}

// lastValue returns the value of a variable in a list of NAME=value, or "".
func lastValue(variables []string, name string) string {
	for _, variable := range slices.Backward(variables) {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}
