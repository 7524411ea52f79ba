package automation

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
)

const (
	// roundInterval is the least time between two starts of a busy node's checks. Jobs that keep failing by themselves must
	// not keep its checks running.
	roundInterval = time.Second

	// idleTime is how long a node must have been without jobs for its checks to start sooner.
	idleTime = 100 * time.Millisecond

	// verdictWait is how long a failed check may take to drain its node, through the node's next heartbeat.
	verdictWait = 2 * time.Second

	// drainWindow is how long before a job's exit a node's own drain counts as evidence.
	drainWindow = time.Minute
)

// checkRounds runs the health checks of nodes on request. A request needs a run that starts after it, so all that arrive
// while one is in progress share the next.
//
// A node with requests has one goroutine, which owns the round in progress. It takes the waiting round under mu, and ends
// when there is none. Requests only read a round, after its done is closed.
type checkRounds struct {
	mu      sync.Mutex
	waiting map[string]*checkRound // guarded by mu; a node is listed, perhaps with nil, while it has a goroutine
	running sync.WaitGroup
}

type checkRound struct {
	done    chan struct{}
	faults  []core.NodeFault
	checked bool // its agent has answered
}

// nextRound returns the next run of a node's checks. ctx lasts as long as the leader's task.
func (x *Executor) nextRound(ctx context.Context, node string) *checkRound {
	r := &x.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	round, served := r.waiting[node]
	if round == nil {
		round = &checkRound{done: make(chan struct{})}
		lazymap.Set(&r.waiting, node, round)
	}
	if !served {
		r.running.Go(func() { x.serveRounds(ctx, node) })
	}
	return round
}

// take returns the waiting round of a node, or nil if its goroutine is to end.
func (r *checkRounds) take(node string) *checkRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	round := r.waiting[node]
	if r.waiting[node] = nil; round == nil {
		delete(r.waiting, node)
	}
	return round
}

func (x *Executor) serveRounds(ctx context.Context, node string) {
	for round := x.rounds.take(node); round != nil; round = x.rounds.take(node) {
		began := time.Now()
		round.faults, round.checked = x.runChecks(ctx, node)
		close(round.done)
		x.restUntil(ctx, node, began.Add(roundInterval))
	}
}

// restUntil returns at a time, or once the node is idle: the last jobs of a series need not wait for their verdict.
func (x *Executor) restUntil(ctx context.Context, name string, until time.Time) {
	for left := time.Until(until); left > 0 && retry.Sleep(ctx, min(left, idleTime/2)); left = time.Until(until) {
		if node := x.View().Node(name); node != nil && node.Jobs == 0 && x.Clock().Sub(node.LastBusyAt) >= idleTime {
			return
		}
	}
}

// runChecks asks a node's agent, and waits for one that is not connected until the node is down.
func (x *Executor) runChecks(ctx context.Context, name string) (faults []core.NodeFault, checked bool) {
	ctx, cancel := context.WithTimeout(ctx, maxCheckTime)
	defer cancel()
	gone := func() bool {
		node := x.View().Node(name)
		return node == nil || node.Down || node.Power.Asleep()
	}
	go func() { // a node that hangs keeps its connection
		for retry.Sleep(ctx, roundInterval) && !gone() {
		}
		cancel()
	}()
	for !gone() {
		call := &core.CommandCall{ID: rand.Text(), Command: core.CheckCommand, Nodes: name, OnNode: true}
		outcome, err := x.RunOnNode(ctx, call)
		if err == nil {
			return outcome.Faults.All(), true
		}
		if core.KindOf(err) == core.NotFound || !retry.Sleep(ctx, pace) { // an older agent cannot do it
			break
		}
	}
	return nil, false
}

// maxCheckTime ends a round whose node neither answers nor goes down.
const maxCheckTime = 10 * time.Minute

// check carries out a core.CheckCommand.
func (x *Executor) check(ctx, leading context.Context, call *core.CommandCall) core.CommandOutcome {
	ctx, cancel := context.WithTimeout(ctx, call.Wait)
	defer cancel()
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	rounds := make([]*checkRound, len(names))
	for i, name := range names {
		rounds[i] = x.nextRound(leading, name)
	}
	var reported []core.NodeFault
	var unchecked []string
	for i, round := range rounds {
		if chans.Await(ctx, round.done); !chans.Closed(round.done) || !round.checked {
			unchecked = append(unchecked, names[i])
			reported = append(reported, x.unconfirmedFaults(names[i])...)
			continue
		}
		for _, fault := range round.faults {
			fault.Node = names[i] // an agent speaks for no other node
			fault.Closed = onlyCloses(x.View(), fault.Cause, fault.Closed)
			if isBinding(x.View(), fault) {
				reported = append(reported, fault)
			}
		}
	}
	x.awaitVerdicts(ctx, reported)
	return CheckOutcome(x.View(), call, reported, unchecked)
}

// unconfirmedFaults returns the failed runs on a node whose checks have not finished in time.
func (x *Executor) unconfirmedFaults(node string) (faults []core.NodeFault) {
	if x.FailedRuns == nil {
		return nil
	}
	for _, report := range x.FailedRuns(node) {
		faults = append(faults, core.NodeFault{Node: node, Cause: report.Check, Reason: report.Reason, Closed: true})
	}
	return faults
}

// activeCheck returns the activation of a check, or an empty one.
func activeCheck(view *state.View, name string) *core.Activation {
	if slot := view.PluginSlot(core.PluginCheck, name); slot != nil && slot.Active != nil {
		return slot.Active
	}
	return &core.Activation{}
}

// isBinding reports whether a fault is more than the warning of a check on probation.
func isBinding(view *state.View, fault core.NodeFault) bool {
	node := view.Node(fault.Node)
	return node != nil && !node.OnProbation(activeCheck(view, fault.Cause))
}

func onlyCloses(view *state.View, check string, checkSays bool) bool {
	return activeCheck(view, check).Routine.OnlyCloses(checkSays)
}

// awaitVerdicts returns once the failed checks have drained their nodes, so that a rerun cannot start there.
func (x *Executor) awaitVerdicts(ctx context.Context, faults []core.NodeFault) {
	if len(faults) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	for {
		view := x.View()
		inService := func(f core.NodeFault) bool {
			return view.Node(f.Node) != nil && view.Node(f.Node).Objection(f.Cause) == nil
		}
		if !slices.ContainsFunc(faults, inService) || ctx.Err() != nil {
			return
		}
		chans.Await(ctx, view.Changed())
	}
}

// CheckOutcome returns the outcome of a core.CheckCommand: what its nodes have reported, and what the state has against them.
func CheckOutcome(view *state.View, call *core.CommandCall, reported []core.NodeFault, unchecked []string) core.CommandOutcome {
	since := call.At
	if job := view.Job(call.Job); job != nil && job.EndHeld() {
		since = job.Paused().End.ExitedAt
	}
	faults := slices.Clone(reported)
	add := func(fault core.NodeFault) {
		at := slices.IndexFunc(faults, func(f core.NodeFault) bool { return f.Node == fault.Node && f.Cause == fault.Cause })
		if at < 0 {
			faults = append(faults, fault)
		} else if !fault.Closed {
			faults[at].Closed = false
		}
	}
	names, _ := core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	for _, name := range names {
		node := view.Node(name)
		if node == nil || len(faults) >= core.MaxNodeFaults {
			continue
		}
		for _, objection := range node.Objections {
			closed := onlyCloses(view, objection.Check, objection.Closed)
			add(core.NodeFault{Node: name, Cause: objection.Check, Reason: objection.Reason, Closed: closed})
		}
		if node.Down {
			add(core.NodeFault{Node: name, Cause: core.CauseDown, Reason: node.DownReason})
		} else if node.DrainedItself() && node.ChangedAt.After(since.Add(-drainWindow)) {
			add(core.NodeFault{Node: name, Cause: core.CauseDrained, Reason: node.DrainReason, Closed: true})
		}
	}
	outcome := core.CommandOutcome{ID: call.ID}
	if len(faults)+len(unchecked) > 0 {
		outcome.Faults = &core.NodeFaults{List: faults[:min(len(faults), core.MaxNodeFaults)], Unchecked: core.FoldHosts(unchecked)}
	}
	return outcome
}
