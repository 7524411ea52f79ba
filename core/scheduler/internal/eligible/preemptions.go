package eligible

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// Preemption is a start that waits for its victims to exit. Until it happens, no other job gets the nodes and licenses
// that they free.
type Preemption struct {
	core.Start
	Spec *core.JobSpec // the variant that starts
	Rank Rank
}

// freed holds the preemptions of one cycle, and the node sets that they leave.
type freed struct {
	list []freedNodes // by rank
	jobs map[core.JobID]bool
	sets map[freedKey]uint32
}

type freedNodes struct {
	*Preemption
	rows []int
}

// freedKey is all that decides which nodes a candidate keeps.
type freedKey struct {
	set    uint32
	qos    string     // its QOS, if that preempts others
	behind int        // how many preemptions rank ahead of it
	own    core.JobID // its ID, if it has a preemption
}

func newFreed(a *Assessor) (f freed) {
	if len(a.Preemptions) == 0 {
		return f
	}
	f.jobs, f.sets = a.preemptors(), map[freedKey]uint32{}
	for i := range a.Preemptions {
		p := freedNodes{Preemption: &a.Preemptions[i]}
		for _, name := range p.Nodes {
			if row, known := a.Nodes.Rows[name]; known {
				p.rows = append(p.rows, int(row))
			}
		}
		f.list = append(f.list, p)
	}
	slices.SortStableFunc(f.list, func(a, b freedNodes) int { return a.Rank.compare(b.Rank) })
	return f
}

// avoid removes from a candidate's set the nodes of the preemptions that a policy may serve after it. On the nodes
// of the others it may reserve or preempt what is left.
func (f *freed) avoid(a *Assessor, c *Candidate) {
	key := freedKey{set: c.Set}
	key.behind, _ = slices.BinarySearchFunc(f.list, c.Rank(), func(p freedNodes, r Rank) int { return p.Rank.compare(r) })
	if a.Limits.Rules.PreemptsByQOS(c.Spec.QOS) {
		key.qos = c.Spec.QOS
	}
	if f.jobs[c.ID] {
		key.own = c.ID
	}
	set, known := f.sets[key]
	if !known {
		set = a.without(c.Set, f.closedNodes(a, key))
		f.sets[key] = set
	}
	c.Restrict(set)
}

func (f *freed) closedNodes(a *Assessor, key freedKey) inventory.Set {
	taken := a.Nodes.NewSet()
	own := a.Nodes.NewSet()
	closed := a.Nodes.NewSet()
	for i, p := range f.list {
		servedFirst := i < key.behind && a.hasPartition(p.Spec.Partition) && (key.qos == "" || key.qos == p.Spec.QOS)
		for _, row := range p.rows {
			if p.Job == key.own {
				own.Insert(row)
			} else if !servedFirst {
				taken.Insert(row)
			}
		}
	}
	closed.AddExcept(taken, own)
	return closed
}

// keepLicenses removes those entries of the takers that would take licenses which a preemption needs.
func (f *freed) keepLicenses(limits *Limits, t *Table, takers []uint32) {
	needed := balance{}
	for _, p := range f.list {
		needed.add(limits.class(p.Spec).LicenseTakes(p.Spec), 1)
	}
	if len(needed) == 0 {
		return
	}
	var licensed []Entry
	for _, record := range takers {
		if e := t.Entries[record]; e.Kind != 0 && !f.jobs[t.ID(&e)] {
			licensed = append(licensed, e)
		}
	}
	slices.SortFunc(licensed, t.ByPriority)
	for _, e := range licensed {
		r := &t.records.list[e.Record]
		starts := int64(min(r.starts, r.cohort.request.Allowed))
		takes := slices.DeleteFunc(slices.Clone(r.cohort.request.Takes), func(take cluster.Take) bool { return needed[take.Number] == 0 })
		exceeds := func(take cluster.Take) bool {
			return needed[take.Number]+starts*int64(take.Amount) > int64(limits.Usage.Left(take.Limit))
		}
		if slices.ContainsFunc(takes, exceeds) {
			t.Remove(e.Record)
		} else {
			needed.add(takes, starts)
		}
	}
}

// IsPreempting reports whether a job waits for its victims to exit.
func (q *Queue) IsPreempting(id core.JobID) bool { return q.freed.jobs[id] }

// Allows reports whether a job is eligible, and may have a start that an earlier cycle chose for it.
func (q *Queue) Allows(start core.Start) bool {
	record, found := q.Find(start.Job)
	if !found || q.Entries[record].Kind == 0 {
		return false
	}
	r := &q.records.list[record]
	request, possible := q.onReservedNodes(r.job.Spec, q.variantsOfCohort(r.cohort), reservationOf(start))
	return possible && request.Missing == nil
}

// Covers is Allows for a candidate whose set a gate may have narrowed.
func (q *Queue) Covers(c *Candidate, start core.Start) bool {
	return c.Missing == nil && q.covers(c, reservationOf(start))
}

func reservationOf(start core.Start) *core.ExpectedStart {
	return &core.ExpectedStart{Job: start.Job, Nodes: start.Nodes, Shares: start.Shares, Partition: start.Partition}
}

// NeedsEmptyNodes reports whether a job could not start beside the victims that it has suspended.
func (q *Queue) NeedsEmptyNodes(c *Candidate) bool {
	return c.Whole && q.Limits.HasLevels && !c.Spec.StartsBesideSuspended()
}
