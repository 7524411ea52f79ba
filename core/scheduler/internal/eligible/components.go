package eligible

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// CheckComponents returns why the components of a job cannot start together, or the zero verdict: one is not among the
// candidates, or their sum exceeds a limit or an allowance.
func (q *Queue) CheckComponents(job *core.Job, candidates map[core.JobID]*Candidate) cluster.Verdict {
	for id := range job.Components() {
		if candidates[id] == nil {
			return cluster.Why(core.ReasonResources, "component_waits", fmt.Sprintf("%d+%d", job.HetLeader(), id-job.HetLeader()))
		}
	}
	usage, left := slices.Clone(q.Limits.Usage), map[*core.Allowance]*core.Allowance{}
	for id := range job.Components() {
		r := &candidates[id].Request
		if _, limit := usage.Room(r.Takes); limit != nil {
			return limit.Verdict()
		}
		usage.Add(r.Takes)
		if reason := q.draw(r, left); refused(reason) {
			return reason
		}
	}
	return cluster.Verdict{}
}

// draw takes a request from copies of its allowances, which it keeps in left, or returns why they do not afford it.
func (q *Queue) draw(r *Request, left map[*core.Allowance]*core.Allowance) cluster.Verdict {
	if q.allowances == nil {
		return cluster.Verdict{}
	}
	var copies []*core.Allowance
	for _, a := range q.Source.(allowances).AllowancesOf(r.Spec.Account) {
		if left[a] == nil {
			left[a] = new(*a)
		}
		copies = append(copies, left[a])
	}
	size := r.charged()
	_, reason := q.Limits.Rules.Affords(r.Spec, &size, copies)
	for _, a := range copies {
		a.Left -= q.Limits.Rules.ResourceSeconds(r.Spec, &size, a.Resource)
	}
	return reason
}
