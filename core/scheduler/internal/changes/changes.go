// Package changes tells the scheduler's caches which jobs have changed from one view to the next.
package changes

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// Tracker follows the views of one store. It keeps none, because those of a simulation change in place. The zero value is
// ready to use.
type Tracker struct {
	index, restored uint64
	rules           *cluster.Rules // a snapshot brings new ones too

	// A view does not list the jobs that ended and were forgotten since the last one. These counts reveal them.
	pending uint64
	jobs    map[core.JobID]uint64 // by ID/64: one bit for each pending record that is not in arrays
	arrays  map[core.JobID]uint32 // the elements that have not started
}

// Next returns the records that have changed since the last view, by ID. They may be in any state. If ok is false, the
// caller must read all pending jobs instead.
func (t *Tracker) Next(view *state.View) (jobs []*core.Job, ok bool) {
	if view.Index() >= t.index && view.Restored() == t.restored && view.Rules() == t.rules {
		for job := range view.JobsModifiedSince(t.index) {
			jobs = append(jobs, job)
			t.remove(job.ID)
			t.add(job)
		}
		if t.index = view.Index(); t.pending == view.Counts().Of(core.JobPending) {
			slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
			return jobs, true
		}
	}
	*t = Tracker{view.Index(), view.Restored(), view.Rules(), 0, map[core.JobID]uint64{}, map[core.JobID]uint32{}}
	for job := range view.Pending() {
		t.add(job)
	}
	return nil, false
}

func (t *Tracker) add(job *core.Job) {
	switch {
	case job.State != core.JobPending:
	case job.ArrayMaster():
		t.arrays[job.ID] = job.ArrayPending.Len()
		t.pending += uint64(t.arrays[job.ID])
	default:
		t.jobs[job.ID/64] |= 1 << (job.ID % 64)
		t.pending++
	}
}

func (t *Tracker) remove(id core.JobID) {
	word := t.jobs[id/64]
	t.pending -= word>>(id%64)&1 + uint64(t.arrays[id])
	delete(t.arrays, id)
	if word &^= 1 << (id % 64); word == 0 {
		delete(t.jobs, id/64)
	} else {
		t.jobs[id/64] = word
	}
}
