package validate

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// packOwnedNodes adds to a valid plan the jobs that fit on their user's own nodes, in queue order, and moves jobs
// with --exclusive=user there rather than onto further idle nodes. A job may prolong the ownership of a node only if no
// job ahead of it waits for that node. Jobs that the policy defers are left alone.
func (v *Validator) packOwnedNodes() {
	q, jobs := v.window.Queue, v.window.Jobs
	if q.Nodes.Owners == nil && !slices.ContainsFunc(jobs, func(c *eligible.Candidate) bool { return c.Spec.On().ExclusiveUser }) {
		return
	}
	owned := newOwnedNodes(q, v.consent)
	planned := map[core.JobID][]int{} // indexes in v.Starts
	for i, start := range v.Starts {
		planned[start.Job] = append(planned[start.Job], i)
	}
	for row, c := range jobs {
		for n, i := range planned[c.ID] {
			owned.move(v.planned[c.ID][n], &v.Starts[i])
		}
		delete(planned, c.ID) // it may have further alternatives
		if v.jobs.reasons[row] == core.ReasonPolicy {
			continue
		}
		if !v.jobs.deferred[c.ID] && !slices.ContainsFunc(v.Preempts, func(s core.Preempt) bool { return s.Job == c.ID }) {
			v.fill(owned, uint32(row), c)
		}
		if v.jobs.started[row] < c.Count || v.jobs.deferred[c.ID] {
			owned.awaited.Add(q.Match.Sets.Nodes(c.Set))
		}
	}
}

// fill starts a job on its user's nodes as often as it may start and fits.
func (v *Validator) fill(owned *ownedNodes, row uint32, c *eligible.Candidate) {
	for v.jobs.started[row] < c.Count && c.Missing == nil && v.Usage.Allows(c.Takes) {
		nodes := owned.find(c)
		if nodes == nil {
			return
		}
		owned.allocate(c, nodes, nil)
		v.addStart(row, &allocation{Candidate: c, rows: nodes}, c.Takes)
	}
}

// ownedNodes follows the owners of nodes through a plan.
type ownedNodes struct {
	queue   *eligible.Queue
	consent Consent
	owners  map[uint32]*inventory.Owner // by node row
	rows    map[uint32][]uint32         // by UID
	awaited inventory.Set               // by a job earlier in the queue

	cpusLeft map[string][]uint32 // as in nodeAccounts
}

func newOwnedNodes(q *eligible.Queue, consent Consent) *ownedNodes {
	o := &ownedNodes{q, consent, map[uint32]*inventory.Owner{}, map[uint32][]uint32{}, q.Nodes.NewSet(), cpusLeftIn(q)}
	for _, name := range slices.Sorted(maps.Keys(q.Nodes.Owners)) {
		if row, known := q.Nodes.Rows[name]; known && q.Nodes.List[row].Schedulable() && !q.Nodes.Owners[name].Closed {
			o.add(row, *q.Nodes.Owners[name])
		}
	}
	return o
}

func (o *ownedNodes) add(row uint32, owner inventory.Owner) {
	o.owners[row], o.rows[owner.UID] = &owner, append(o.rows[owner.UID], row)
}

// move redirects a planned start with --exclusive=user to nodes that its user owns, or notes the new ownership.
func (o *ownedNodes) move(c *eligible.Candidate, start *core.Start) {
	if !c.Spec.On().ExclusiveUser || c.Spec.StartsAlone() {
		return
	}
	rows := o.find(c)
	if rows != nil {
		start.Nodes, start.Shares = inRankOrder(o.queue, c, o.queue.Nodes.Names(rows), []core.Share(nil))
		start.GPUs, start.MemoryShares = nil, o.queue.MemoryShares(c.Request, start, false)
	} else {
		for _, name := range start.Nodes {
			row := o.queue.Nodes.Rows[name]
			o.add(row, inventory.Owner{UID: c.Spec.UID, Free: o.queue.Nodes.List[row].Capacity})
			rows = append(rows, row)
		}
	}
	o.allocate(c, rows, start.Shares)
}

// find returns enough owned nodes with room for a job, or nil.
func (o *ownedNodes) find(c *eligible.Candidate) (rows []uint32) {
	if c.Spec.StartsAlone() || o.queue.OwnsBlocks(c.Spec) || c.Job.HetLeader() != 0 { // they stay where the policy has put them
		return nil
	}
	end, set := o.endIfStarted(c), o.queue.Match.Sets.Nodes(c.Set)
	for _, row := range o.rows[c.Spec.UID] {
		if left := o.cpusLeft[c.Spec.Partition]; left != nil && c.Allocation().CPUs > left[row] {
			continue
		}
		owner := o.owners[row]
		prolongs := end == inventory.Never || end > owner.Until
		if set.Has(int(row)) && c.Allocation().FitsIn(owner.Free) && !(prolongs && o.awaited.Has(int(row))) {
			rows = append(rows, row)
		}
		if len(rows) == int(c.Nodes) {
			if o.consent(c, rows, c.TimeLimit) {
				return rows
			}
			rows = rows[1:]
		}
	}
	return nil
}

func (o *ownedNodes) allocate(c *eligible.Candidate, rows []uint32, shares []core.Share) {
	for i, row := range rows {
		owner, need := o.owners[row], c.Allocation()
		if shares != nil {
			need = c.Spec.Charged(c.Spec.Need(shares[i]), c.Split.Threads)
		}
		owner.Free = owner.Free.Minus(need.From(owner.Free))
		if left := o.cpusLeft[c.Spec.Partition]; left != nil {
			left[row] -= min(left[row], need.CPUs)
		}
		if c.Spec.On().ExclusiveUser {
			owner.Until = max(owner.Until, o.endIfStarted(c))
		}
	}
}

// endIfStarted returns when a job that starts now reaches its time limit, in Unix milliseconds.
func (o *ownedNodes) endIfStarted(c *eligible.Candidate) int64 {
	if limit := c.Spec.LimitAt(o.queue.Now); limit != core.Unlimited {
		return o.queue.Now.Add(limit).UnixMilli()
	}
	return inventory.Never
}
