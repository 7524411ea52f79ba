package scheduler

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// packing is the state of packOwnedNodes.
type packing struct {
	*ledger
	owned   map[uint32]*owner   // by node row; copies that follow the plan
	rows    map[uint32][]uint32 // by UID: the owned nodes
	awaited nodeSet             // nodes that a job earlier in the queue waits for
}

// packOwnedNodes adds to an admitted plan the jobs that fit on their user's own nodes, in queue order, and moves jobs
// with --exclusive=user there rather than onto further idle nodes. A job may prolong the ownership of a node only if no
// job ahead of it waits for that node. Jobs that the policy defers are left alone.
func (l *ledger) packOwnedNodes() {
	p := l.picture
	if p.owners == nil && !slices.ContainsFunc(p.jobs, func(c *candidate) bool { return c.spec.On().ExclusiveUser }) {
		return
	}
	k := packing{l, map[uint32]*owner{}, map[uint32][]uint32{}, make(nodeSet, p.shapes.words)}
	for _, name := range slices.Sorted(maps.Keys(p.owners)) {
		if row, known := p.rows[name]; known && p.nodes[row].Schedulable() {
			k.own(row, *p.owners[name])
		}
	}
	planned := map[core.JobID][]int{} // indexes in l.starts
	for i, start := range l.starts {
		planned[start.Job] = append(planned[start.Job], i)
	}
	for row, c := range p.jobs {
		for _, i := range planned[c.id] {
			k.move(c, &l.starts[i])
		}
		if l.told[row] == core.ReasonPolicy {
			continue
		}
		if !l.deferred[c.id] && !slices.ContainsFunc(l.preempts, func(s core.Preempt) bool { return s.Job == c.id }) {
			k.fill(uint32(row), c)
		}
		if l.started[row] < c.count || l.deferred[c.id] {
			k.awaited.add(p.shapes.rows(c.set))
		}
	}
}

func (k *packing) own(row uint32, o owner) {
	k.owned[row], k.rows[o.uid] = &o, append(k.rows[o.uid], row)
}

// move redirects a planned start with --exclusive=user to nodes that its user owns, or notes the new ownership.
func (k *packing) move(c *candidate, start *core.Start) {
	if !c.spec.On().ExclusiveUser || c.spec.Exclusive {
		return
	}
	rows := k.find(c)
	if rows != nil {
		start.Nodes = k.picture.names(rows)
	} else {
		for _, name := range start.Nodes {
			row := k.picture.rows[name]
			k.own(row, owner{uid: c.spec.UID, free: k.picture.nodes[row].Capacity})
			rows = append(rows, row)
		}
	}
	k.take(c, rows)
}

// fill starts a job on its user's nodes as often as it may start and fits.
func (k *packing) fill(job uint32, c *candidate) {
	for k.started[job] < c.count {
		rows := k.find(c)
		if _, limit := k.taken.room(c.takes, 1); rows == nil || limit != nil {
			return
		}
		k.take(c, rows)
		k.taken.add(c.takes)
		k.started[job]++
		k.starts = append(k.starts, core.Start{Job: c.id, Nodes: k.picture.names(rows), Partition: c.elsewhere()})
	}
}

// find returns enough owned nodes with room for a job, or nil.
func (k *packing) find(c *candidate) (rows []uint32) {
	if c.spec.Exclusive {
		return nil
	}
	end := endIfStarted(c.spec, k.picture.now)
	for _, row := range k.rows[c.spec.UID] {
		o := k.owned[row]
		prolongs := end == never || end > o.until
		if k.picture.shapes.has(c.set, row) && c.request().FitsIn(o.free) && !(prolongs && k.awaited.has(row)) {
			if rows = append(rows, row); len(rows) == int(c.nodes) {
				return rows
			}
		}
	}
	return nil
}

func (k *packing) take(c *candidate, rows []uint32) {
	for _, row := range rows {
		o := k.owned[row]
		o.free = o.free.Minus(c.request().From(o.free))
		if c.spec.On().ExclusiveUser {
			o.until = max(o.until, endIfStarted(c.spec, k.picture.now))
		}
	}
}
