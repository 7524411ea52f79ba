package plugin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/plugin/meter"
)

// The exit codes of a compiler process that has failed. Its output is the reason.
const (
	exitInvalidModule = 65
	exitUnavailable   = 69
)

// errCompilerUnavailable is a failure of the compiler process that says nothing about the module.
var errCompilerUnavailable = errors.New("the compiler process cannot be used")

// CompileInChild makes the host compile modules in a child process: this executable with args, followed by arguments
// that the child must pass to RunCompiler. A compiler in the host's process would keep all its threads and the garbage
// collector busy for seconds, and cannot be paused. Call it before Load. It has no effect without Config.CacheDir.
func (h *Host) CompileInChild(args ...string) { h.compiler = &args }

// RunCompiler is the child process of CompileInChild, and returns its exit code. It reads a module from stdin, and
// leaves its machine code in the cache that args name.
func RunCompiler(ctx context.Context, args []string, stdin io.Reader, stdout io.Writer) (exitCode int) {
	// The kernel frees an exiting process's memory without a pause, and a small CPU quota then stops the host too, for
	// long enough to cause an election. This frees it in small steps, between which the host can pause this process.
	defer debug.FreeOSMemory()
	err := compileIntoCache(ctx, args, stdin)
	if err == nil {
		return 0
	}
	fmt.Fprint(stdout, err)
	if errors.Is(err, errCompilerUnavailable) {
		return exitUnavailable
	}
	return exitInvalidModule
}

func compileIntoCache(ctx context.Context, args []string, stdin io.Reader) error {
	if len(args) != 2 {
		return fmt.Errorf("%w: it takes a cache directory and a module's SHA-256", errCompilerUnavailable)
	}
	module, err := io.ReadAll(io.LimitReader(stdin, MaxModuleSize))
	if err != nil {
		return fmt.Errorf("%w: %w", errCompilerUnavailable, err)
	}
	cache := openCodeCache(args[0], args[1])
	e, err := cache.load(ctx)
	if err != nil {
		metered, err := instrument(ctx, module)
		if err != nil {
			return err
		}
		e, err = cache.store(ctx, metered)
		if err != nil {
			return fmt.Errorf("%w: %w", errCompilerUnavailable, err)
		}
	}
	e.close(ctx)
	return nil
}

// instrument validates a module and adds the fuel counter.
func instrument(ctx context.Context, module []byte) ([]byte, error) {
	if err := validate(ctx, module); err != nil {
		return nil, err
	}
	return meter.Instrument(module) // requires a valid module
}

// buildInChild has a child process fill the cache, and loads the result. The child outlives ctx, so that a caller that
// has timed out finds the code at its next attempt. It ends with this process.
func (h *Host) buildInChild(ctx context.Context, module []byte, sha string, progress *buildProgress) (*engine, error) {
	began := time.Now()
	var output bytes.Buffer
	child := &exec.Cmd{
		Path:        "/proc/self/exe",
		Args:        slices.Concat(os.Args[:1], *h.compiler, []string{h.cacheDir, sha}),
		Env:         append(os.Environ(), "GOMAXPROCS=1", "GOGC=200"),
		Stdin:       bytes.NewReader(module),
		Stdout:      &output,
		SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
	}
	h.log.Info("compiling plugin", "sha256", sha)
	err := h.runThrottled(child, progress)
	state := child.ProcessState
	switch {
	case state != nil && state.ExitCode() == exitInvalidModule:
		return nil, errors.New(output.String())
	case state != nil && state.ExitCode() != 0 && state.ExitCode() != exitUnavailable:
		// It has probably run out of memory, so the host must not try the same in its own process.
		return nil, fmt.Errorf("the compiler process failed: %w", err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w: %s", errCompilerUnavailable, err, shorten(output.String()))
	}
	h.log.Info("plugin compiled", "sha256", sha, "duration", time.Since(began).Round(time.Millisecond))
	e, err := openCodeCache(h.cacheDir, sha).load(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCompilerUnavailable, err)
	}
	return e, nil
}

// runThrottled runs the child within the pacer's share of the CPU. The caller must be locked to its thread, because the
// parent-death signal is tied to the thread that starts the child.
func (h *Host) runThrottled(child *exec.Cmd, progress *buildProgress) error {
	if err := child.Start(); err != nil {
		return err
	}
	progress.child.Store(child.Process)
	defer progress.child.Store(nil)
	running, ended := context.WithCancel(context.Background())
	var throttle sync.WaitGroup
	throttle.Go(func() { h.pacer.Throttle(running, child.Process) })
	defer throttle.Wait()
	defer ended()
	return child.Wait()
}
