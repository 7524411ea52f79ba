package supervisor

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// Restarts of a failing leader task wait between these, doubling, with jitter.
const (
	minRestartWait = 100 * time.Millisecond
	maxRestartWait = 10 * time.Second
)

// LeaderTasks runs a set of tasks while this replica leads, and only then.
type LeaderTasks struct {
	// Loops supervises the tasks that are added afterwards. It may be nil.
	Loops *watchdog.Watchdog

	logger hclog.Logger
	tasks  []leaderTask
}

type leaderTask struct {
	name string
	run  func(ctx context.Context) error
	loop *watchdog.Loop
}

// NewLeaderTasks makes an empty set.
func NewLeaderTasks(logger hclog.Logger) *LeaderTasks {
	return &LeaderTasks{logger: logger}
}

// Add adds a task, before Run. Its ctx ends with the leadership, and it must return soon
// after: it is not started again before that, while the other tasks are. A task that returns an
// error is started again after a wait; one that returns nil is done until the next leadership.
func (l *LeaderTasks) Add(name string, run func(ctx context.Context) error) {
	l.tasks = append(l.tasks, leaderTask{name: name, run: run, loop: l.Loops.Loop(name, watchdog.Leading)})
}

// Run follows the leadership channel until ctx is done or the channel is closed; true
// means that this replica leads. It returns when no task runs any more. It never stops
// receiving, also while tasks take long to end, so that it cannot hold up the sender.
func (l *LeaderTasks) Run(ctx context.Context, leadership <-chan bool) error {
	// Each task has one goroutine, which takes the newest term from its channel whenever the task is not running.
	var running sync.WaitGroup
	defer running.Wait()
	terms := make([]chan context.Context, len(l.tasks))
	for i, task := range l.tasks {
		terms[i] = make(chan context.Context, 1)
		defer close(terms[i])
		running.Go(func() {
			for term := range terms[i] {
				l.keepRunning(term, task)
			}
		})
	}

	var endTerm context.CancelFunc // nil while this replica does not lead
	for leads := range chans.Values(ctx, leadership) {
		switch {
		case leads && endTerm == nil:
			endTerm = beginTerm(ctx, terms)
		case !leads && endTerm != nil:
			endTerm()
			endTerm = nil
		}
	}
	if endTerm != nil {
		endTerm()
	}
	return nil
}

// beginTerm offers every task a new term, in place of one that it has not taken yet.
func beginTerm(ctx context.Context, terms []chan context.Context) (end context.CancelFunc) {
	term, end := context.WithCancel(ctx)
	for _, next := range terms {
		select {
		case <-next:
		default:
		}
		next <- term
	}
	return end
}

// keepRunning restarts a task that fails until it is done or the leadership is lost.
func (l *LeaderTasks) keepRunning(ctx context.Context, task leaderTask) {
	backoff := retry.New(minRestartWait, maxRestartWait, retry.HalfJitter)
	for attempt := 1; ctx.Err() == nil; attempt++ {
		began := time.Now()
		err := task.loop.Run(ctx, task.run)
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxRestartWait {
			backoff.Reset() // it had recovered
			attempt = 1
		}
		pause := backoff.Next()
		l.logger.Warn("leader task failed, restarting", "task", task.name, "attempt", attempt, "after", pause, "error", err)
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}
