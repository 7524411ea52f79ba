package eligible

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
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

// Forecast is the forecast of Explain for a candidate.
func (q *Queue) Forecast(c *Candidate) core.ExpectedStart {
	start := q.forecast(c.ID, c.Request)
	start.Partition = c.OtherPartition()
	return start
}
