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
	usage := slices.Clone(q.Limits.Usage)
	drawn := map[core.Allowance]int64{}
	for id := range job.Components() {
		r := candidates[id].Request
		if _, limit := usage.Room(r.Takes); limit != nil {
			return limit.Verdict()
		}
		usage.Add(r.Takes)
		if reason := q.draw(r, drawn); refused(reason) {
			return reason
		}
	}
	return q.componentsBesideReservedLicenses(job, candidates)
}

// draw takes a request from its allowances, or returns why they do not afford it. drawn has what others have taken.
func (q *Queue) draw(r *Request, drawn map[core.Allowance]int64) cluster.Verdict {
	if q.allowances == nil {
		return cluster.Verdict{}
	}
	size := q.charged(r)
	var copies []*core.Allowance
	for _, a := range q.Source.(allowances).AllowancesFor(r.Spec) {
		key := core.Allowance{Account: a.Account, Holder: a.Holder, Resource: a.Resource}
		rest := *a
		rest.Left -= drawn[key]
		drawn[key] += q.Limits.Rules.Draws(r.Spec, &size, a)
		copies = append(copies, &rest)
	}
	_, reason := q.Limits.Rules.Affords(r.Spec, &size, copies)
	return reason
}

// noteComponent notes a component that needs licenses. Records are visited by ID, so those of one job follow each other.
func (l *licenseClaims) noteComponent(rank Rank) {
	if len(l.wholes) == 0 || l.wholes[len(l.wholes)-1].ID != rank.ID {
		l.wholes = append(l.wholes, rank)
	}
}

// noteWaitingComponents considers each heterogeneous job as the claimant of the sum of its licenses.
func (q *Queue) noteWaitingComponents() {
	for _, rank := range q.licenses.wholes {
		if q.Schedules == nil || !q.Schedules(rank.ID) {
			continue
		}
		spec := q.withAllLicenses(q.Source.Job(rank.ID))
		if spec == nil {
			continue
		}
		takes := q.Limits.class(spec).LicenseTakes(spec)
		tooMany := func(take cluster.Take) bool { return take.Amount > take.Most }
		if starts, _ := q.Limits.room(takes); starts == 0 && !slices.ContainsFunc(takes, tooMany) {
			q.licenses.noteWaiting(LicenseWait{rank, spec}, takes, false)
		}
	}
}

// withAllLicenses returns a leader's request with the licenses of all components, or nil if one waits for anything else.
func (q *Queue) withAllLicenses(leader *core.Job) *core.JobSpec {
	spec, terms := *leader.Spec, *leader.Spec.On()
	terms.Licenses, spec.Terms = "", &terms
	for id := range leader.Components() {
		record, found := q.Find(id)
		if !found || q.records.list[record].starts == 0 {
			return nil
		}
		r := &q.records.list[record]
		if reached := r.cohort.request.reached; !r.cohort.eligible && (reached == nil || reached.Scope != cluster.OfLicense) {
			return nil
		}
		terms.Licenses = terms.Licenses.Plus(r.job.Spec.On().Licenses)
	}
	return &spec
}
