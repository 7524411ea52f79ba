package fair

import (
	"iter"

	"github.com/rowelhq/rowel/sdk"
)

// order implements backfill.Options.Order: first the jobs that a quota covers, then those that borrow.
func (t *tree) order(_ *sdk.Cycle, queue []uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		p := &pass{tree: t, queue: queue, tried: make([]bool, len(queue)), yield: yield}
		p.run()
		p.borrowing = true
		p.run()
	}
}

// pass is progressive filling: it always tries the next job of the tenant with the lowest dominant share.
type pass struct {
	*tree
	queue     []uint32
	tried     []bool // by position: the job needs no further attempt
	yield     func(uint32) bool
	borrowing bool
	stopped   bool
}

func (p *pass) run() {
	for position, job := range p.queue {
		if p.tried[position] {
			continue
		}
		if owner := p.ownerOf(job); p.borrowing || owner.quota != nil {
			for t := owner; t.parent != nil && len(t.jobs) == 0; t = t.parent {
				if t.parent.children = append(t.parent.children, t); len(t.parent.children) > 1 {
					break // the parent is already linked
				}
			}
			owner.jobs = append(owner.jobs, uint32(position))
		}
	}
	p.heapify(&p.root)
	for len(p.root.children) > 0 && !p.stopped {
		user := &p.root
		for len(user.children) > 0 {
			user = user.children[0]
		}
		if !p.try(user, user.jobs[0]) {
			user.jobs = user.jobs[1:]
		}
		for t := user; t.parent != nil; t = t.parent {
			if siblings := t.parent.children; !p.setKeys(t) {
				siblings[0], t.parent.children = siblings[len(siblings)-1], siblings[:len(siblings)-1]
			}
			siftDown(t.parent.children, 0)
		}
	}
}

// try attempts one start, and reports whether the job is an array that should be tried again.
func (p *pass) try(user *tenant, position uint32) (again bool) {
	c, job := p.c, p.queue[position]
	if jobs := c.ComponentsOf(job); jobs != nil {
		p.tryComponent(user, position, jobs)
		return false
	}
	need := p.requested(job)
	if !p.borrowing && !user.quota.admits(&need) {
		return false
	}
	if reason := user.overMaximum(&need); reason != "" {
		c.Defer(job, reason)
	} else {
		left := c.Left(job)
		p.stopped = !p.yield(job)
		if c.Left(job) < left && !c.Deferred(job) {
			user.charge(&need, 1)
			again = c.Left(job) > 0
		}
	}
	p.tried[position] = !again
	return again
}

// setKeys updates a tenant's heap keys, and reports whether it has jobs left.
func (p *pass) setKeys(t *tenant) bool {
	switch {
	case len(t.jobs) > 0:
		t.next = t.jobs[0]
	case len(t.children) > 0:
		t.next = t.children[0].next
	default:
		return false
	}
	dominant := 0.0
	for r := range resources {
		if share := float64(t.used[r]) / float64(max(p.capacity[r], 1)); share > dominant {
			dominant = share
		}
	}
	t.share = dominant / t.weight
	return true
}

func (p *pass) heapify(t *tenant) {
	for i := len(t.children) - 1; i >= 0; i-- {
		p.heapify(t.children[i])
		p.setKeys(t.children[i])
		siftDown(t.children, i)
	}
}

func (t *tenant) before(u *tenant) bool {
	return t.share < u.share || t.share == u.share && t.next < u.next
}

// siftDown avoids the interface calls of container/heap, which are slow in WebAssembly.
func siftDown(heap []*tenant, i int) {
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && heap[child+1].before(heap[child]) {
			child++
		}
		if !heap[child].before(heap[i]) {
			return
		}
		heap[i], heap[child] = heap[child], heap[i]
	}
}
