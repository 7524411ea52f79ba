package supervisor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// defaultStopTimeout is how long a part may take to stop before it is abandoned.
const defaultStopTimeout = 10 * time.Second

// Part is a component of a process. It starts before the parts that are added after it, and stops after them.
//
// Start returns once the part is serving. Its ctx is cancelled if the start is aborted, and otherwise after Stop has
// returned, so goroutines that Start creates may keep it. Stop returns once those have ended, or when its own ctx is
// done. Stop is not called if Start failed.
type Part interface {
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
}

// Supervisor runs the parts of one process. Set it up and call Run once, all from one
// goroutine.
type Supervisor struct {
	// StopTimeout bounds the stop of each part. New sets 10 s.
	StopTimeout time.Duration
	// TaskGrace, if set, replaces StopTimeout for tasks; use it in a process that exits after Run. A slower task is
	// abandoned with a warning instead of an error. The remaining tasks then get a tenth of the time, because they
	// often hang for the same reason.
	TaskGrace time.Duration
	// Loops supervises the tasks that are added afterwards. It may be nil.
	Loops *watchdog.Watchdog

	logger  hclog.Logger
	entries []entry
}

// entry is a part with its name.
type entry struct {
	name   string
	part   Part
	cancel context.CancelFunc // cancels the part's context; used only by Run
}

// New returns a supervisor without parts.
func New(logger hclog.Logger) *Supervisor {
	return &Supervisor{StopTimeout: defaultStopTimeout, logger: logger}
}

// Add appends a part to the start order. The name appears in logs and errors.
func (s *Supervisor) Add(name string, part Part) {
	s.entries = append(s.entries, entry{name: name, part: part})
}

// AddTask appends a function that runs until its ctx is cancelled. It is started without waiting. If it returns
// earlier, even without an error, Run fails: a process must not go on without one of its loops.
func (s *Supervisor) AddTask(name string, run func(ctx context.Context) error) {
	loop := s.Loops.Loop(name, watchdog.Background)
	s.Add(name, &task{run: func(ctx context.Context) error { return loop.Run(ctx, run) }})
}

// Run starts the parts, and blocks until ctx is done or a part fails. It then stops the started parts in reverse order.
// It returns nil after a clean shutdown, and otherwise the first failure joined with the errors from stopping. A part
// that does not stop in time is abandoned and reported.
func (s *Supervisor) Run(ctx context.Context) error {
	failed := make(chan error, len(s.entries))
	started, err := s.start(ctx, failed)
	if err == nil {
		select {
		case <-ctx.Done():
			s.logger.Info("stopping")
		case err = <-failed:
		}
	}
	return errors.Join(err, s.stop(ctx, started))
}

// start starts parts until one fails or ctx is done, and returns how many it started. A shutdown during the start is
// not an error, even if it aborts a part's Start.
func (s *Supervisor) start(ctx context.Context, failed chan<- error) (started int, err error) {
	for i := range s.entries {
		if ctx.Err() != nil {
			return i, nil
		}
		e := &s.entries[i]
		partCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		if t, ok := e.part.(*task); ok {
			t.failed = func(err error) { failed <- fmt.Errorf("%s: %w", e.name, err) }
		}
		stopWatching := context.AfterFunc(ctx, cancel)
		err := e.part.Start(partCtx)
		aborted := !stopWatching()
		e.cancel = cancel
		if err != nil {
			cancel()
			if aborted && errors.Is(err, context.Canceled) {
				return i, nil
			}
			return i, fmt.Errorf("start %s: %w", e.name, err)
		}
		s.logger.Debug("component started", "part", e.name)
	}
	return len(s.entries), nil
}

// stop stops the started parts in reverse order.
func (s *Supervisor) stop(ctx context.Context, started int) error {
	var problems []error
	grace := s.TaskGrace
	for i := started - 1; i >= 0; i-- {
		e := s.entries[i]
		_, isTask := e.part.(*task)
		mayAbandon := isTask && grace > 0
		limit := s.StopTimeout
		if mayAbandon {
			limit = grace
		}
		err := stopOne(context.WithoutCancel(ctx), e, limit)
		switch {
		case mayAbandon && errors.Is(err, errStillRunning):
			s.logger.Warn("stopping without waiting for a task", "task", e.name, "duration", limit)
			grace = s.TaskGrace / 10
		case err != nil:
			problems = append(problems, fmt.Errorf("stop %s: %w", e.name, err))
		}
		e.cancel()
		s.logger.Debug("component stopped", "part", e.name)
	}
	return errors.Join(problems...)
}

// stopOne stops a part, and abandons it if its Stop ignores the time limit.
func stopOne(ctx context.Context, e entry, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- e.part.Stop(ctx) }()
	select {
	case err := <-stopped:
		return err
	case <-ctx.Done():
	}
	// A Stop that honours its ctx returns now, and its error says more than a timeout.
	select {
	case err := <-stopped:
		return err
	case <-time.After(limit / 10):
		return fmt.Errorf("%w after %v", errStillRunning, limit)
	}
}

var (
	errEndedEarly   = errors.New("exited unexpectedly")
	errStillRunning = errors.New("still running")
)

// task adapts a function to Part.
type task struct {
	run    func(ctx context.Context) error
	failed func(error) // receives the reason for an early return; set before Start
	cancel context.CancelFunc
	ended  chan error // receives once: the error from stopping, or nil
}

// Start starts the function in a goroutine, which Stop waits for.
func (t *task) Start(ctx context.Context) error {
	ctx, t.cancel = context.WithCancel(ctx)
	t.ended = make(chan error, 1)
	go func() {
		err := t.run(ctx)
		if ctx.Err() == nil {
			if err == nil {
				err = errEndedEarly
			}
			t.failed(err)
			err = nil // already reported
		}
		if errors.Is(err, context.Canceled) {
			err = nil // a normal stop
		}
		t.ended <- err
	}()
	return nil
}

// Stop cancels the function's ctx, and waits for it to return.
func (t *task) Stop(ctx context.Context) error {
	t.cancel()
	select {
	case err := <-t.ended:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errStillRunning, ctx.Err())
	}
}
