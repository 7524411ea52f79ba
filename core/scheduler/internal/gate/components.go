package gate

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// maxComponentCalls bounds the outlooks of deferOversizedJobs. A later job is refused only when it is about to start.
const maxComponentCalls = 32

// heterogeneousJobs returns the candidates of each such job that has all its components among some, in their order.
func (x *selection) heterogeneousJobs(jobs []*eligible.Candidate) (all [][]*eligible.Candidate) {
	byLeader := map[core.JobID][]*eligible.Candidate{}
	for i := 0; i < len(jobs) && x.queue.HasComponents; i++ {
		leader := jobs[i].Job.HetLeader()
		if leader == 0 {
			continue
		}
		byLeader[leader] = append(byLeader[leader], jobs[i])
		if len(byLeader[leader]) == int(jobs[i].Job.Spec.On().HetSize) {
			all = append(all, byLeader[leader])
		}
	}
	return all
}

// deferOversizedJobs defers each heterogeneous job of which a rule would defer one component beside the others. Such a job
// exceeds a quota, and must not get a reservation.
func (x *selection) deferOversizedJobs(ctx context.Context, jobs []*eligible.Candidate) {
	isDeferred := func(c *eligible.Candidate) bool { return x.hindered[c] != nil && x.hindered[c].isDeferred }
	calls := 0
	for _, components := range x.heterogeneousJobs(jobs) {
		if calls >= maxComponentCalls {
			return
		}
		if slices.ContainsFunc(components, isDeferred) {
			continue
		}
		calls += len(components) - 1
		reason := x.deferralOfWhole(ctx, components)
		for i := 0; i < len(components) && reason != ""; i++ {
			c := components[i]
			delete(x.deferred, c)
			x.restrict(c, &ruleVerdict{deferred: reason}, x.queue.Now).exclusion = "" // no end of a running job would help
		}
	}
}

// deferralOfWhole returns the reason for which a rule defers a component if those before it run, or "".
func (x *selection) deferralOfWhole(ctx context.Context, components []*eligible.Candidate) string {
	beside := x.outlook
	if beside == nil {
		beside = x.outlookAt(0)
	}
	for i, c := range components[1:] {
		before := x.original(components[i])
		beside = beside.with(core.Start{Job: before.ID, Partition: before.OtherPartition(), Nodes: x.queue.EarliestNodes(before)})
		supposed, copied := x.suppose(beside), new(*x.original(c))
		supposed.applyRules(ctx, []*eligible.Candidate{copied})
		if h := supposed.hindered[copied]; h != nil && h.isDeferred {
			return supposed.deferred[copied].Reason
		}
	}
	return ""
}

// startOf returns when some components have room on the nodes that the rules have left them, each on its own; 0 means now.
func (x *selection) startOf(components []*eligible.Candidate) (at int64) {
	if slices.ContainsFunc(components, x.deferred.has) {
		return inventory.Never
	}
	if len(components) == 1 {
		return x.queue.AvailableAt(components[0])
	}
	taken := x.queue.Nodes.NewSet()
	for _, c := range x.mostRestrictedFirst(components) {
		apart := *c
		if !x.queue.Avoid(&apart, taken) {
			return inventory.Never
		}
		at = max(at, x.queue.AvailableAt(&apart))
		x.queue.Nodes.InsertNames(taken, x.queue.EarliestNodes(&apart))
	}
	return at
}

// mostRestrictedFirst orders components so that none takes the only nodes of another.
func (x *selection) mostRestrictedFirst(components []*eligible.Candidate) []*eligible.Candidate {
	return slices.SortedStableFunc(slices.Values(components), func(a, b *eligible.Candidate) int {
		return int(x.nodesOf(x.original(a)).Len()) - int(x.nodesOf(x.original(b)).Len())
	})
}
