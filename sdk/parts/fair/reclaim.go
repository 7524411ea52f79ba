package fair

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// reclaimer preempts borrowing jobs for jobs that a quota covers. A victim is not covered when it is pending again,
// so it cannot preempt in return.
type reclaimer struct {
	*tree
	rows   []uint32 // the possible victims, newest first; nil until needed
	failed map[shape]bool
}

// maxSearches bounds the attempts for one job to find victims that are all borrowing.
const maxSearches = 4

// victims implements backfill.Options.PeerVictims.
func (r *reclaimer) victims(_ *sdk.Cycle, job uint32, search backfill.VictimSearch) (nodes, victims []uint32) {
	if !r.coversAll(job) || r.failed[r.shapeOf(job)] {
		return nil, nil
	}
	if r.rows == nil {
		r.listBorrowers()
	}
	rows := r.rows
	for range maxSearches {
		if nodes, victims = search(rows); nodes == nil {
			break
		}
		if rows = r.release(victims, rows); rows == nil {
			return nodes, victims
		}
	}
	r.failed[r.shapeOf(job)] = r.c.ComponentsOf(job) == nil // another component may be the cause
	return nil, nil
}

func (r *reclaimer) listBorrowers() {
	running := &r.c.Running
	r.rows = make([]uint32, 0, running.Len())
	for row, start := range slices.Backward(running.Start) {
		if running.Peers[row] != 0 && r.c.Now-start >= r.minRun && r.borrows(uint32(row)) {
			r.rows = append(r.rows, uint32(row))
		}
	}
	backfill.SortBy(r.rows, func(row uint32) int64 { return running.Start[row] / 1000 })
}

func (r *reclaimer) holder(row uint32) *tenant {
	return r.user(r.c.Running.User[row], r.c.Running.Account[row])
}

func (r *reclaimer) borrows(row uint32) bool {
	quota := r.holder(row).quota
	if quota == nil {
		return true
	}
	var held amounts
	r.addHeld(&held, row)
	return !quota.covers(&held, &quota.charged)
}

// release removes the victims from their owners' usage, smallest first, and returns nil. If one is no longer
// borrowing at its turn, it changes nothing and returns the rows to search instead.
func (r *reclaimer) release(victims, rows []uint32) (retry []uint32) {
	running := &r.c.Running
	backfill.SortBy(victims, func(row uint32) int64 { return -r.heldByJob(row)[cpus] })
	for i, victim := range victims {
		if r.borrows(victim) {
			r.holder(victim).charge(r.heldByJob(victim), -1)
			continue
		}
		released := map[uint64]bool{}
		for _, row := range victims[:i] {
			released[running.Job[row]] = true
		}
		covered := func(row uint32) bool { return !r.borrows(row) && !released[running.Job[row]] }
		if retry = slices.DeleteFunc(slices.Clone(rows), covered); i == 0 {
			r.rows = slices.DeleteFunc(r.rows, covered) // earlier preemptions have brought an owner back within its quota
		}
		for _, row := range victims[:i] {
			r.holder(row).charge(r.heldByJob(row), 1)
		}
		return retry
	}
	return nil
}

// heldByJob sums all rows of a running row's job, which are adjacent.
func (r *reclaimer) heldByJob(row uint32) *amounts {
	ids, sum := r.c.Running.Job, &amounts{}
	for row > 0 && ids[row-1] == ids[row] {
		row--
	}
	for id := ids[row]; int(row) < len(ids) && ids[row] == id; row++ {
		r.addHeld(sum, row)
	}
	return sum
}
