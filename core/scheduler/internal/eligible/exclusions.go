package eligible

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// The choices for a job are made before the site's rules are asked. These methods make them again after the answer.

// HasChosenNodes reports whether a candidate's set is only one of several that its job could use.
func (q *Queue) HasChosenNodes(c *Candidate) bool {
	on := c.Job.Spec.On()
	return on.Prefer != "" || q.Match.DependsOnLoad(c.Spec, c.Region) || len(q.Match.ThreadVariants(on.Layout)) > 0
}

// RequestWithout assesses a candidate's job in its partition as if it excluded some nodes. Allowed is 0 if it cannot
// start then.
func (q *Queue) RequestWithout(c *Candidate, nodes []string) Request {
	spec := *q.InPartition(c.Job.Spec, c.Spec.Partition)
	terms := *spec.On()
	terms.Exclude = strings.TrimPrefix(terms.Exclude+","+core.FoldHosts(nodes), ",")
	terms.Partitions, spec.Terms = "", &terms
	requests, _ := q.assess(c.Job.Spec, q.variantsOf(&spec))
	return requests[0]
}

// Replace gives a candidate a request from RequestWithout, if it may start with that, and reports whether it may.
func (q *Queue) Replace(c *Candidate, r Request) bool {
	affordable, _ := q.affordable(&r)
	count := min(r.Allowed, c.Count, affordable)
	if count == 0 {
		return false
	}
	r.Association = c.Association
	c.Request, c.Count = &r, count
	q.avoidKeptNodes(c)
	return true
}

// OtherPartitions returns the job of a candidate in each further partition in which it may start, the best first.
func (q *Queue) OtherPartitions(c *Candidate) (others []Candidate) {
	cohort := q.records.list[c.Record].cohort
	for number := range len(cohort.others) + 1 {
		var other Candidate
		q.ExpandAlternative(&Entry{Record: c.Record, Priority: c.Priority}, number, &other)
		other.Alternative, other.Forgoes = 0, nil
		others = append(others, other)
	}
	return slices.DeleteFunc(others, func(other Candidate) bool { return other.Count == 0 || other.Spec.Partition == c.Spec.Partition })
}

// HasRoom reports whether enough nodes of a candidate's set have room for it now.
func (q *Queue) HasRoom(c *Candidate) bool { return q.availableAt(c.Request) == 0 }

// AvailableAt returns when enough nodes of a candidate's set have room for it, in Unix milliseconds; 0 means now.
func (q *Queue) AvailableAt(c *Candidate) int64 { return q.availableAt(c.Request) }

// EarliestNodes returns those nodes.
func (q *Queue) EarliestNodes(c *Candidate) []string {
	_, nodes := q.earliestNodes(c.Request)
	return nodes
}

// Honours reports whether a policy can keep a backfill reservation with a candidate as it is.
func (q *Queue) Honours(c *Candidate, reserved *core.ExpectedStart) bool {
	return q.covers(c, reserved)
}

// Avoid removes nodes from a candidate's set, and reports whether enough are left.
func (q *Queue) Avoid(c *Candidate, nodes inventory.Set) bool {
	c.Restrict(q.without(c.Set, nodes))
	return q.Match.Sets.Nodes(c.Set).Len() >= c.Nodes
}

// MakeExclusive lets a candidate ask the policy for idle nodes, although it is allocated no more than before. It reports
// false for a job that fits only in unequal shares.
func (q *Queue) MakeExclusive(c *Candidate) bool {
	if c.Uneven {
		return false
	}
	r := *c.Request
	spare := max(r.Need.CPUs, q.Match.Sets.MinCPUs(r.Set)) - r.Need.CPUs
	r.Need.CPUs += spare
	r.spareCPUs += spare
	r.Whole, r.Split = true, nil
	c.Request = &r
	return true
}

// Forecast is the forecast of Explain for a candidate.
func (q *Queue) Forecast(c *Candidate) core.ExpectedStart {
	start := q.forecast(c.ID, c.Request)
	start.Partition = c.OtherPartition()
	return start
}
