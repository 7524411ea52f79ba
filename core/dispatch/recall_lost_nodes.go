package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// In service, a node's loss is noticed, and any failure of a job that has lost a node is NODE_FAIL. No controller has noticed
// a loss in the outage before a rebuild. So such a failure is recorded only once the job's other nodes have returned, or
// their time is over. Until then its first node is not registered, and keeps the result. Any other result of a saved attempt
// waits too, since the lost cluster may have told only those nodes of a cancellation.

const (
	maxReturnTime = 20 * time.Second // an agent tries the controllers in turn, and one that is off takes it 10 s
	returnPoll    = 200 * time.Millisecond
)

// returnedNode is what a node of the lost cluster has said of its own faults.
type returnedNode struct {
	hasNewSpool bool             // so it has lost all jobs
	hasRebooted bool             // since the save
	lost        map[attempt]bool // whose processes it has lost in the outage
	storedAt    uint64           // the index from which a view has its answer
}

// returnedNodes holds the nodes whose answer to a recall this term has stored. They may not be registered yet.
type returnedNodes struct {
	mu     sync.Mutex
	byName map[string]returnedNode // guarded by mu
	since  time.Time               // guarded by mu; when the first has answered
}

func (n *returnedNodes) get(name string) (returnedNode, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node, found := n.byName[name]
	return node, found
}

// begin starts the time in which the nodes may return, unless it has begun.
func (n *returnedNodes) begin() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.since.IsZero() {
		n.since = time.Now()
	}
}

func (n *returnedNodes) set(name string, node returnedNode) {
	n.begin()
	n.mu.Lock()
	defer n.mu.Unlock()
	lazymap.Set(&n.byName, name, node)
}

// mayGrow reports whether nodes that have survived may still be looking for the leader. That ends long before one that
// waits for them would be marked down.
func (n *returnedNodes) mayGrow(downAfter time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.since) < min(maxReturnTime, downAfter/3)
}

// noteNewSpool counts a node as returned that has nothing to recall. It may have joined this cluster before the restore.
func (t *leaderTerm) noteNewSpool(hello *wire.AgentHello) {
	isNew := hello.GetRecalls() && hello.GetCluster().GetRestores() == 0 // a welcome since the restore counts it
	if isNew && t.view().Rebuild().ClusterID != "" {
		t.returned.set(hello.GetNode().GetName(), returnedNode{hasNewSpool: true})
	}
}

func (r *recollection) noteReturn(results []*wire.KeptResult) {
	returned := returnedNode{storedAt: r.term.view().Index()}
	if saved := r.view.Node(r.node); r.rebuild.Unheard(saved) {
		returned.hasRebooted = saved.BootID != r.hello.GetNode().GetBootId()
	}
	for _, result := range results {
		report, err := wire.ToReport(result.GetReport())
		if err == nil && report.State == core.JobNodeFail && r.isUnacknowledged(report) {
			lazymap.Set(&returned.lost, attempt{job: report.Job, number: report.Attempt}, true)
		}
	}
	r.term.returned.set(r.node, returned)
}

// isUnacknowledged reports whether no controller has taken a result, so that the attempt has ended in the outage.
func (r *recollection) isUnacknowledged(report core.JobReport) bool {
	return isListed(r.hello.GetRunning(), uint64(report.Job), report.Attempt)
}

// hasEndedUnseen reports whether the script of a job, which may be nil, has ended here with no controller's order or knowledge.
func (r *recollection) hasEndedUnseen(job *core.Job, report core.JobReport, result *wire.KeptResult) bool {
	return r.hasScript(job) && result.GetCancellation() == nil && r.isUnacknowledged(report)
}

// isFinal reports whether the result of a saved attempt stands, whichever nodes are lost. A failure does if it has preceded
// the outage. order has stopped the script, and may be nil.
func (r *recollection) isFinal(report core.JobReport, order *wire.Terminate) bool {
	mayFollowLoss := report.State != core.JobCompleted && order.GetCancelledBy() == "" && r.isUnacknowledged(report)
	if mayFollowLoss || report.State == core.JobNodeFail {
		return false
	}
	if r.running(report.Job, report.Attempt) != nil {
		return true
	}
	report.Final = true
	lost := r.view.PresumedLost(report)
	isOfRebuild := lost != nil && lost.EndedAt.Equal(r.rebuild.SavedAt) // else the lost cluster has seen the failure
	return isOfRebuild && order == nil && !hasHeardOfShutdown(report)
}

// blameLostNode makes a node failure of a script's failure in the outage if another node of its job is lost. It reports false
// while that is not known. The job may be nil.
func (r *recollection) blameLostNode(job *core.Job, report core.JobReport, result *wire.KeptResult) (_ core.JobReport, isKnown bool) {
	hasFailed := isOwnResult(report) && report.State != core.JobCompleted
	isUnconfirmed := report.Failure != nil && report.Failure.Cause == core.CauseUnconfirmedShutdown
	mayBeForNode := (hasFailed || isUnconfirmed) && r.hasEndedUnseen(job, report, result)
	if !mayBeForNode {
		return report, true
	}
	lost, absent := r.findLostNode(r.componentsThatNeedNodes(job, result))
	switch {
	case lost != "":
	case absent == "":
		return report, true
	case r.term.returned.mayGrow(r.term.config.DownAfter):
		return report, false
	default:
		lost = absent
	}
	report.State, report.Reason = core.JobNodeFail, core.ReasonNodeDown
	report.Message = lost + " was lost while no controller ran"
	return withFailedNode(report, lost, core.CauseDown), true
}

// componentsThatNeedNodes returns those of a job that have not ended alone.
func (r *recollection) componentsThatNeedNodes(job *core.Job, result *wire.KeptResult) []*core.Job {
	others := componentsIn(result.GetComponents(), job)
	if len(others) == 0 && job == r.view.Job(job.ID) { // an older agent keeps none
		others = r.otherComponents(job)
	}
	hasEnded := func(component *core.Job) bool { return component.State.Terminal() }
	return slices.DeleteFunc(append([]*core.Job{job}, others...), hasEnded)
}

// findLostNode returns a node that has lost its part of a job, or else one that has not returned.
func (r *recollection) findLostNode(components []*core.Job) (lost, absent string) {
	for _, component := range components {
		isSaved := !component.StartedAt.After(r.rebuild.SavedAt)
		for _, name := range component.NeededNodes() {
			isAbsent := r.isAbsent(name) // first, since the node may return meanwhile
			returned, _ := r.term.returned.get(name)
			switch {
			case name == r.node:
			case returned.hasNewSpool, returned.hasRebooted && isSaved, returned.lost[attempt{job: component.ID, number: component.Attempt}]:
				return name, ""
			case isAbsent && absent == "":
				absent = name
			}
		}
	}
	return "", absent
}

// isAbsent reports whether a node other than this one has not returned, as far as the view shows.
func (r *recollection) isAbsent(name string) bool {
	returned, hasReturned := r.term.returned.get(name)
	hasReturned = hasReturned && returned.storedAt <= r.view.Index()
	node := r.view.Node(name)
	isRegistered := node != nil && node.RegisteredAt.After(r.rebuild.SavedAt) // perhaps with another leader
	return name != r.node && !hasReturned && !isRegistered
}

// mayBeCancelled reports whether another node may still bring the cancellation of a saved attempt, which may be nil.
func (r *recollection) mayBeCancelled(saved *core.Job, report core.JobReport, result *wire.KeptResult) bool {
	if !isUnstopped(saved) || !r.hasEndedUnseen(saved, report, result) {
		return false
	}
	hasAbsentNode := func(component *core.Job) bool {
		return component.State.Allocated() && slices.ContainsFunc(component.NodeNames(), r.isAbsent)
	}
	return slices.ContainsFunc(wholeJob(r.view, saved), hasAbsentNode) && r.term.returned.mayGrow(r.term.config.DownAfter)
}

// hasLostOnlyCancelledTasks reports whether a user's cancellation of a component explains the step that a saved attempt, which
// may be nil, has lost. The job's other nodes must have returned, with no fault and no order to stop it.
func (r *recollection) hasLostOnlyCancelledTasks(saved *core.Job) bool {
	if !isUnstopped(saved) {
		return false
	}
	components := wholeJob(r.view, saved)
	isCancelled := func(component *core.Job) bool { return component.CancelledBy != "" }
	if !slices.ContainsFunc(components, isCancelled) {
		return false
	}
	lost, absent := r.findLostNode(slices.DeleteFunc(components, isCancelled))
	return lost == "" && absent == ""
}

// withoutUndecided leaves out the attempts whose results wait for other nodes.
func (r *recollection) withoutUndecided(running []*wire.RunningJob) []*wire.RunningJob {
	return slices.DeleteFunc(slices.Clone(running), func(run *wire.RunningJob) bool {
		return slices.ContainsFunc(r.undecided, func(result *wire.KeptResult) bool {
			return result.GetReport().GetJob() == run.GetJob() && result.GetReport().GetAttempt() == run.GetAttempt()
		})
	})
}

// storeUndecided returns once the results that wait for other nodes are durable.
func (r *recollection) storeUndecided(ctx context.Context) error {
	for waiting := r.undecided; len(waiting) > 0; {
		select {
		case <-r.term.done:
			return errNotLeading()
		case <-r.done:
			return r.cause
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(returnPoll):
		}
		next := r.recollect(r.hello, r.rebuild)
		for _, result := range waiting {
			next.addResult(result)
		}
		if err := next.store(ctx); err != nil {
			return err
		}
		waiting = next.undecided
	}
	return nil
}
