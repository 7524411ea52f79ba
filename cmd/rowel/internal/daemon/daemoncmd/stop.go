package daemoncmd

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// The kernel gives a signal to the main thread, even while that waits for a file system that hangs. The daemon would
// never see SIGTERM. So that thread runs only the main goroutine, which waits for others. Only init can arrange this.
func init() {
	isDaemon := func(word string) bool { return slices.Contains([]string{"controller", "agent", "web", "dev"}, word) }
	if slices.ContainsFunc(os.Args, isDaemon) { // other commands would only be slower
		runtime.LockOSThread()
	}
}

// stopGrace is how long a stop waits for work that may hang on a file.
const stopGrace = 5 * time.Second

// nodeStopGrace also leaves a compute node's agent time for its last reports.
const nodeStopGrace = 15 * time.Second

// catchStops is command.SignalContext for a phase after which the process goes on. finish ends the phase, and reports
// whether it was stopped. A later signal ends the process at once, so that none is lost between two phases.
func catchStops(parent context.Context) (ctx context.Context, finish func() (wasStopped bool)) {
	stops := make(chan os.Signal, 1) // ctx learns of a signal only later
	signal.Notify(stops, unix.SIGTERM, unix.SIGINT)
	ctx, cancel := command.SignalContext(parent)
	return ctx, func() bool {
		cancel()
		signal.Stop(stops)
		return len(stops) > 0 || parent.Err() != nil
	}
}

// awaitUnlessStopped returns the result of work, or the error of ctx soon after that is done. The process must then end.
func awaitUnlessStopped[T any](ctx context.Context, logger hclog.Logger, work func() (T, error)) (T, error) {
	return awaitWithGrace(ctx, logger, stopGrace, work)
}

func awaitWithGrace[T any](ctx context.Context, logger hclog.Logger, grace time.Duration, work func() (T, error)) (T, error) {
	var result, none T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = work()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return result, err
	case <-time.After(grace):
		logger.Warn("stopping without waiting for a call that hangs", "duration", grace)
		return none, ctx.Err()
	}
}

// ServeUntilStopped runs a daemon that has nothing to save. It returns nil soon after ctx is done, even if serve hangs.
// The process must then end.
func ServeUntilStopped(ctx context.Context, logger hclog.Logger, serve func() error) error {
	return serveWithGrace(ctx, logger, stopGrace, serve)
}

func serveWithGrace(ctx context.Context, logger hclog.Logger, grace time.Duration, serve func() error) error {
	_, err := awaitWithGrace(ctx, logger, grace, func() (struct{}, error) { return struct{}{}, serve() })
	if ctx.Err() != nil {
		return nil
	}
	return err
}
