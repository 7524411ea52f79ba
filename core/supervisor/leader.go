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

// The bounds of the exponential backoff between restarts of a failing leader task.
const (
	minRestartWait = 100 * time.Millisecond
	maxRestartWait = 10 * time.Second
)

// LeaderTasks runs a set of tasks only while this controller is the leader.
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

// NewLeaderTasks returns an empty set.
func NewLeaderTasks(logger hclog.Logger) *LeaderTasks {
	return &LeaderTasks{logger: logger}
}

// Add adds a task; call it before Run. The task's ctx is cancelled when leadership is lost, and the task must then
// return promptly: a slow one delays its own next start, though not that of the others. A task that returns an error is
// restarted after a backoff. One that returns nil is not run again until the next term as leader.
func (l *LeaderTasks) Add(name string, run func(ctx context.Context) error) {
	l.tasks = append(l.tasks, leaderTask{name: name, run: run, loop: l.Loops.Loop(name, watchdog.Leading)})
}

// Run starts and stops the tasks as the leadership channel says, until ctx is done or the channel is closed. It returns
// after all tasks have. It keeps receiving while tasks are slow to stop, so it never blocks the sender.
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

// beginTerm sends each task the context of a new term, replacing one that the task has not received yet.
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
		l.logger.Warn("leader task failed, restarting",
			"task", task.name, "attempt", attempt, "after", pause, "error", err)
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}
