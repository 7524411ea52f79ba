package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job with a partition list has a request for each partition in which it may start. Its entry is that of the first. A
// policy that declares abi.InputAlternatives gets a candidate for each, and any other only for the first.

// orderAlternatives sorts the requests of one job. Those with room now come first, then the higher tier, the earlier
// start and the higher priority. The order of the job's list only breaks ties.
// Only the order of the times from availableAt matters, and which are 0.
func (q *Queue) orderAlternatives(requests []Request, availableAt func(*Request) int64) {
	compare := func(x, y *Request) int {
		atX, atY := availableAt(x), availableAt(y)
		return cmp.Or(cmp.Compare(min(atX, 1), min(atY, 1)), cmp.Compare(y.Tier, x.Tier), cmp.Compare(atX, atY),
			q.associations.compare(y.Association, x.Association), cmp.Compare(x.position, y.position))
	}
	for i := 1; i < len(requests); i++ { // lists are short, and package slices would copy a request for each comparison
		for at := i; at > 0 && compare(&requests[at], &requests[at-1]) < 0; at-- {
			requests[at], requests[at-1] = requests[at-1], requests[at]
		}
	}
}

// affordableOnly removes the requests that the allowances leave no room for, unless that is all of them.
func (q *Queue) affordableOnly(requests []Request) []Request {
	if q.allowances == nil {
		return requests
	}
	unaffordable := func(r Request) bool {
		starts, _ := q.affordable(&r)
		return starts == 0
	}
	if left := slices.DeleteFunc(slices.Clone(requests), unaffordable); len(left) > 0 {
		return left
	}
	return requests[:1]
}

// Alternatives returns the number of further candidates that ExpandAlternative makes of an entry.
func (q *Queue) Alternatives(e *Entry) int {
	r := &q.records.list[e.Record]
	if len(r.cohort.others) == 0 || !q.SeesAlternatives || r.job.HetLeader() != 0 { // the job's record is far away in memory
		return 0
	}
	return len(r.cohort.others)
}

// ExpandAlternative fills c with the job of an entry in one partition: 0 is the entry's own, and 1 the next.
func (q *Queue) ExpandAlternative(e *Entry, number int, c *Candidate) {
	r := q.current(e)
	*c = Candidate{Request: &r.cohort.request, Job: r.job, ID: r.id, Submitted: r.submitted, Record: e.Record}
	c.Priority = e.Priority
	c.Alternative = uint32(number) + 1
	c.Override = r.override
	if number > 0 {
		c.Request = &r.cohort.others[number-1]
		c.Priority = q.Priorities.At(q.Priorities.WeighIn(r.job, c.Spec.Partition), q.associations.all[c.Association].priority)
	}
	if q.Backfill.For(c) != nil {
		elsewhere := func(spec *core.JobSpec) bool { return spec.Partition != c.Spec.Partition }
		q.honourReservation(c, slices.DeleteFunc(slices.Clone(q.variantsOfCohort(r.cohort)), elsewhere))
	}
	affordable, _ := q.affordable(c.Request)
	c.Count = min(c.Allowed, r.starts, affordable)
	q.avoidKeptNodes(c)
}
