package automation

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	maxLocalRuns = 4    // of one command on the leader, at a time
	maxStartRuns = 64   // likewise, if launches wait for them
	maxNodeRuns  = 1024 // of one command on all nodes
	maxRetry     = time.Minute

	// A run of several records is halved after so many failures, unless maxSplit runs of its automation are failing.
	// That many suggest an outage of the receiver, not a record that it rejects.
	splitAfter = 3
	maxSplit   = 1024
)

// Executor runs the commands that the state lists, and records their outcomes. Set the exported fields before use.
//
// Runs that name the same node start in order, each after the last has ended. A run that waits to be repeated holds
// neither its nodes nor its place.
type Executor struct {
	Commands []program.Command // of this controller's configuration
	// RunOnNode is dispatch.Dispatch.RunOnNode.
	RunOnNode func(context.Context, *core.CommandCall) (core.CommandOutcome, error)
	// FailedRuns is Results.FailedRuns. It may be nil.
	FailedRuns func(node string) []core.CheckReport
	Mail       func(ctx context.Context, job *core.Job, message string) error
	Signal     func(job *core.Job, signal int32, scope wire.SignalScope) error
	// Barrier confirms that this controller leads, and that its view has all committed changes.
	Barrier  func(context.Context) error
	View     func() *state.View
	Clock    func() time.Time
	Proposer Proposer
	Logger   hclog.Logger

	// MayGetCommand reports whether a command that this controller lacks may come with new shared settings. Its call then waits.
	// It may be nil.
	MayGetCommand func(*core.CommandCall) bool

	// Stopped returns the automations that are known not to run. They hold no job's end. It may be nil.
	Stopped func() map[string]bool

	rounds checkRounds

	mu       sync.Mutex
	runs     map[string]*run   // guarded by mu, like their fields; by ID
	began    map[string]start  // guarded by mu; by node
	failures map[string]string // guarded by mu; the error of each command whose last run has failed for good
}

// run is what this leader knows of an unfinished call.
type run struct {
	call    *core.CommandCall // nil: the state no longer lists it
	nodes   []string
	queue   queue
	due     time.Time            // of its next start
	cancel  context.CancelFunc   // set while it runs
	outcome *core.CommandOutcome // set from its end until that is committed

	failures uint32
	last     core.CommandOutcome // of its last failure
	backoff  *retry.Backoff
}

// queue names the runs that share a limit.
type queue struct {
	command    string
	onNode     bool
	holdsStart bool
}

func queueOf(call *core.CommandCall) queue {
	_, _, holdsStart := abi.ParseStartTag(call.Tag)
	return queue{command: call.Command, onNode: call.OnNode, holdsStart: holdsStart}
}

func (q queue) limit() int {
	if q.command == core.CheckCommand { // these only wait for the rounds that they share
		return core.MaxCommandCalls
	}
	if q.onNode || q.command == core.SignalCommand { // these can wait for an agent
		return maxNodeRuns
	}
	if q.holdsStart {
		return maxStartRuns
	}
	return maxLocalRuns
}

type start struct {
	id string
	at time.Time
}

// Run executes calls until ctx is done, and then returns nil. It is a task of the leader.
func (x *Executor) Run(ctx context.Context) error {
	var group sync.WaitGroup
	x.reset()
	defer x.reset()
	defer x.rounds.running.Wait()
	defer group.Wait()
	finished := make(chan struct{}, 1)
	launch := func(r *run) {
		running, cancel := context.WithCancel(ctx)
		call := r.call
		r.cancel = cancel
		group.Go(func() {
			if call.Command == core.CheckCommand {
				x.record(running, r, x.check(running, ctx, call), false)
			} else {
				outcome, delayed := x.execute(running, call)
				x.record(running, r, outcome, delayed)
			}
			chans.Notify(finished)
		})
	}
	for {
		watchdog.Busy(ctx)
		view := x.View()
		commands, count := x.step(view, launch)
		for _, command := range commands {
			x.propose(ctx, command)
		}
		watchdog.Idle(ctx)
		if !wait(ctx, view, finished, count) {
			return nil
		}
	}
}

func (x *Executor) reset() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.runs, x.began, x.failures = map[string]*run{}, map[string]start{}, map[string]string{}
}

// wait returns when there may be work, or false once ctx is done.
func wait(ctx context.Context, view *state.View, finished <-chan struct{}, runs int) bool {
	const costOfRun = 10 * time.Microsecond // keeps the steps of a long queue to a small share of a CPU
	var again <-chan time.Time
	if runs > 0 {
		again = time.After(time.Second / 4)
	} else if !retry.Sleep(ctx, pace/2) {
		return false
	}
	select {
	case <-view.Changed():
	case <-finished:
	case <-again:
	case <-ctx.Done():
	}
	return retry.Sleep(ctx, max(pace/10, time.Duration(runs)*costOfRun))
}

func (x *Executor) propose(ctx context.Context, command core.Command) {
	bounded, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, err := x.Proposer.Propose(bounded, command); err != nil && ctx.Err() == nil {
		x.Logger.Warn("outcomes of commands not committed, retrying", "error", err)
	}
}

// step launches the runs whose turn has come. It returns the commands to propose, and the number of runs.
func (x *Executor) step(view *state.View, launch func(*run)) (commands []core.Command, count int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := x.Clock()
	listed, failing := x.follow(view, now), map[string]int{}
	for _, r := range listed {
		failing[r.call.Slot] += int(min(r.failures, 1))
	}
	var finish core.FinishCalls
	split := core.ControlRuns{Verb: core.SplitRuns}
	var ready []*run
	stopped := sync.OnceValue(x.Stopped)
	for _, r := range listed {
		switch {
		case r.cancel != nil:
		case r.outcome != nil:
			finish.Outcomes = append(finish.Outcomes, *r.outcome)
		case r.call.Command == core.EndCommand:
			if !now.Before(r.due) || x.Stopped != nil && stopped()[r.call.Slot] {
				finish.Outcomes = append(finish.Outcomes, core.CommandOutcome{ID: r.call.ID})
			}
		case r.shouldSplit() && failing[r.call.Slot] < maxSplit:
			split.IDs = append(split.IDs, r.call.ID)
		case !now.Before(r.due):
			ready = append(ready, r)
		}
	}
	x.launchInOrder(ready, launch)
	if len(finish.Outcomes) > 0 {
		finish.Outcomes = finish.Outcomes[:min(len(finish.Outcomes), maxQueued)]
		commands = append(commands, finish)
	}
	if len(split.IDs) > 0 {
		commands = append(commands, split)
	}
	return commands, len(x.runs)
}

func (r *run) shouldSplit() bool {
	several := func() bool { return strings.Contains(strings.TrimSuffix(r.call.Stdin, "\n"), "\n") }
	return r.call.Split && r.call.Power == "" && r.failures >= splitAfter && several()
}

// follow returns the runs of the calls that a view lists, oldest first. It stops those that are no longer listed.
func (x *Executor) follow(view *state.View, now time.Time) (listed []*run) {
	seen := make(map[*run]bool, len(x.runs))
	for call := range view.CommandCalls() {
		r := x.runs[call.ID]
		if r == nil {
			r = &run{queue: queueOf(call), backoff: retry.New(time.Second, maxRetry, retry.QuarterJitter)}
			if call.Command != core.CheckCommand { // it waits for no other run
				r.nodes, _ = core.ExpandHosts(call.Nodes) // FoldHosts has made the list
			}
			x.runs[call.ID] = r
		}
		if r.call != call && (r.call == nil || *r.call != *call) { // it is new, replayed or extended
			if r.due = now; call.Command == core.EndCommand {
				r.due = now.Add(call.Wait) // a new leader starts the wait again
			}
			r.backoff.Reset()
			if r.outcome != nil && r.outcome.Error != "" {
				r.outcome = nil
			}
		}
		r.call, seen[r] = call, true
		listed = append(listed, r)
	}
	for id, r := range x.runs {
		switch {
		case seen[r]:
		case r.cancel != nil: // it holds its nodes until it has exited
			r.call = nil
			r.cancel()
		default:
			delete(x.runs, id)
		}
	}
	return listed
}

// launchInOrder launches first attempts, and then repetitions. Those leave one place of each command free.
func (x *Executor) launchInOrder(ready []*run, launch func(*run)) {
	busy, taken := map[queue]int{}, map[string]bool{}
	take := func(r *run) {
		for _, node := range r.nodes {
			taken[node] = true
		}
	}
	for _, r := range x.runs {
		if r.cancel != nil {
			busy[r.queue]++
			take(r)
		}
	}
	repeated := func(r *run) int { return int(min(r.failures, 1)) }
	slices.SortStableFunc(ready, func(a, b *run) int {
		if a.failures > 0 && b.failures > 0 {
			return a.due.Compare(b.due)
		}
		return repeated(a) - repeated(b)
	})
	for _, r := range ready {
		if busy[r.queue]+repeated(r) < r.queue.limit() && !slices.ContainsFunc(r.nodes, func(node string) bool { return taken[node] }) {
			busy[r.queue]++
			launch(r)
		}
		take(r)
	}
}

// record notes how one attempt of a run has ended. It has no effect if the run was stopped. One that was delayed is
// repeated even if its action has not asked for that, since its program has not run.
func (x *Executor) record(ctx context.Context, r *run, outcome core.CommandOutcome, delayed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	stopped := ctx.Err() != nil
	r.cancel()
	r.cancel = nil
	if stopped {
		return
	}
	call := r.call
	if outcome.Error != "" {
		x.Logger.Warn("command failed", "command", call.Command, "plugin", call.Slot, "nodes", call.Nodes, "run", call.ID, "error", outcome.Error)
	}
	if outcome.Error != "" && (call.Retry || delayed) {
		// A long queue is repeated more slowly, at about ten runs a second.
		delay := max(r.backoff.Next(), time.Duration(min(r.failures, 1))*time.Duration(len(x.runs))*pace)
		r.failures, r.last, r.due = r.failures+1, outcome, x.Clock().Add(delay)
		return
	}
	r.outcome, r.failures = &outcome, 0
	if !call.OnNode && !call.Internal() {
		x.failures[call.Command] = outcome.Error
	}
}
