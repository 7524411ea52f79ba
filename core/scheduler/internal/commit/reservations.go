package commit

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// Reservations keeps the backfill reservations in the state current, so that the next leader can honour them.
type Reservations struct {
	sent []core.Promise // the last result of Changes
}

// Load returns the stored reservations in the order of the queue, as a plan has them. A new leader calls it first.
func (r *Reservations) Load(view *state.View, priorities *cluster.Priorities) (starts []core.ExpectedStart) {
	r.sent = nil
	for stored := range view.Promises() {
		if nodes, err := core.ExpandHosts(stored.Nodes); err == nil {
			starts = append(starts, core.ExpectedStart{
				Job: stored.Job, At: stored.At, Nodes: nodes, Partition: stored.Partition, Shares: stored.Shares.Unpack(),
			})
		}
	}
	slices.SortStableFunc(starts, func(a, b core.ExpectedStart) int {
		first, second := view.Job(a.Job), view.Job(b.Job)
		if first == nil || second == nil {
			return 0
		}
		return cmp.Compare(priorities.Of(second), priorities.Of(first))
	})
	return starts
}

// Changes returns the writes that make the stored reservations equal to starts. It never returns the same writes twice
// in a row, because a cluster at an old feature level ignores them.
func (r *Reservations) Changes(view *state.View, starts []core.ExpectedStart) (changes []core.Promise) {
	stored := map[core.JobID]core.Promise{}
	for reservation := range view.Promises() {
		stored[reservation.Job] = reservation
	}
	current := make(map[core.JobID]bool, len(starts))
	for _, start := range starts {
		if start.At.IsZero() || current[start.Job] {
			continue
		}
		current[start.Job] = true
		reservation := core.Promise{
			Job: start.Job, At: start.At, Nodes: core.FoldHosts(start.Nodes), Partition: start.Partition,
			Shares: core.PackShares(start.Shares),
		}
		if stored[start.Job] != reservation {
			changes = append(changes, reservation)
		}
	}
	for reservation := range view.Promises() {
		if !current[reservation.Job] {
			changes = append(changes, core.Promise{Job: reservation.Job}) // removes it
		}
	}
	if slices.Equal(changes, r.sent) {
		return nil
	}
	r.sent = changes
	return changes
}
