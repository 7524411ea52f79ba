package eligible

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// Restriction is what the site's rules leave a job. The zero value restricts nothing.
type Restriction struct {
	Partition string            // the one that is explained
	Excluded  map[string]string // the reason, by node
}

// Explain assesses one job without any cache. With forecast, it also says when and where an eligible job could start if
// every running job runs to its limit and no pending job takes those resources. It leaves Ahead to the caller.
func Explain(scope Scope, job *core.Job, restriction Restriction, forecast bool) core.Explanation {
	var a Assessor
	a.begin(scope)
	a.resetCaches()
	e := core.Explanation{Job: job, Total: uint32(len(a.Nodes.List)), Reason: job.Reason, Message: job.Message, Coded: job.Coded}
	assessed := cohort{assessment: &assessment{}}
	ready := checkReady(job, scope.Now, &arrayCounts{source: scope.Source})
	assessed.refusal = ready.reason
	if ready.starts > 0 {
		var requests []Request
		requests, assessed.refusal = a.assess(job.Spec, a.variantsOf(job.Spec))
		assessed.request = a.earliest(requests)
		if at := slices.IndexFunc(requests, func(r Request) bool { return r.Allowed > 0 && r.Spec.Partition == restriction.Partition }); at >= 0 {
			assessed.request = requests[at]
		}
	}
	r := &assessed.request
	if reason := assessed.reason(); r.Allowed == 0 && refused(reason) {
		e.Reason, e.Message, e.Coded = reason.Reason, reason.Message, reason.Coded
	}
	if by := r.Narrowed; by != nil && r.Allowed > 0 && a.availableAt(r) > 0 {
		e.Reason, e.Message, e.Coded = by.Reason, by.Message, by.Coded
	}
	spec := job.Spec
	if r.Allowed > 0 && r.Spec.Partition != spec.Partition { // of a list, the partition that has room first
		spec = r.Spec
	}
	if partition := a.Limits.class(spec).Partition; partition != nil {
		ground, _ := a.Limits.Rules.Ground(spec, scope.Now)
		region := a.Match.Region(partition, ground, job.Spec)
		if r.Allowed == 0 {
			r.Shape = a.shape(spec, region)
		}
		if r.Allowed == 0 && !r.Possible() {
			r.Shape = a.Match.Requested(spec, region, a.Splits)
		}
		e.Nodes, e.Need = r.Nodes, r.Need
		a.Match.CountNodes(&e, region, restriction.Excluded)
	}
	if forecast && r.Allowed > 0 {
		e.Expected = a.forecast(job.ID, r)
		e.Expected.Partition = (&Candidate{Request: r, Job: job}).OtherPartition()
	}
	if forecast && r.Allowed == 0 && waitsForReservation(e.Reason, e.Coded) {
		e.Expected = a.afterReservations(job)
	}
	return e
}

// forecast returns the first nodes to have room for a request. It has no time if they wait for a job without a limit.
func (a *Assessor) forecast(id core.JobID, r *Request) core.ExpectedStart {
	at, nodes := a.earliestNodes(r)
	if at == inventory.Never {
		return core.ExpectedStart{Job: id}
	}
	return core.ExpectedStart{Job: id, At: time.UnixMilli(max(at, a.Now.UnixMilli())).UTC(), Nodes: nodes}
}

// earliestNodes returns the first nodes to have room for a request, and when they all have.
func (a *Assessor) earliestNodes(r *Request) (at int64, nodes []string) {
	if r.Split != nil && (r.Uneven || a.availableAt(&Request{Shape: a.shape(r.Spec, r.Region), Whole: r.Whole}) > 0) {
		return a.earliestSplit(r)
	}
	type offer struct {
		at   int64
		node string
	}
	var offers []offer
	for row := range a.Match.Sets.Nodes(r.Set).All() {
		if node := a.Nodes.List[row]; r.Split == nil || r.Need.FitsIn(node.Capacity) {
			offers = append(offers, offer{at: a.Nodes.AvailableAt(row, r.Need, r.Whole), node: node.Name})
		}
	}
	if len(offers) < int(r.Nodes) { // a limit on nodes has left only those that take unequal shares
		return a.earliestSplit(r)
	}
	slices.SortStableFunc(offers, func(x, y offer) int { return cmp.Compare(x.at, y.at) })
	for _, offer := range offers[:r.Nodes] {
		nodes = append(nodes, offer.node)
	}
	return offers[r.Nodes-1].at, nodes
}

func (a *Assessor) earliestSplit(r *Request) (at int64, nodes []string) {
	if r.Split == nil { // claims have left it too few nodes
		return inventory.Never, nil
	}
	at, rows := a.Match.SplitForecast(r.Shape)
	for _, row := range rows {
		nodes = append(nodes, a.Nodes.List[row].Name)
	}
	return at, nodes
}
