package simulation

import (
	"container/heap"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// maxReruns ends a simulation in which an automation requeues a job whenever it exits.
const maxReruns = 100

// hold notes a job that has exited, and keeps its nodes while automations decide about its end.
func (o *operations) hold(id core.JobID) {
	o.held, o.jobs[id].exited = append(o.held, id), o.now()
	heap.Push(&o.s.ends, end{hanging, id})
}

func (o *operations) isHeld(id core.JobID) bool { return slices.Contains(o.held, id) }

// followHeld catches up with a job whose end was held open. If it is requeued, it does all its work again.
func (o *operations) followHeld(id core.JobID) error {
	s, job, p := o.s, o.s.store.View().Job(id), o.jobs[id]
	if job.State.Allocated() {
		return nil
	}
	o.held = slices.DeleteFunc(o.held, func(other core.JobID) bool { return other == id })
	heap.Remove(&s.ends, s.ends.find(id))
	share := s.account.started[id]
	switch job.State {
	case core.JobPending:
		p.saved, p.began, o.active = 0, none, o.now()
		s.noteDelay(id)
		if p.reruns++; p.reruns > maxReruns {
			return core.Errorf(core.Invalid, "job %d was requeued %d times after it had exited: limit its attempts", id, p.reruns)
		}
	case core.JobCancelled:
		o.totals.Cancelled++
		o.drop(id)
	default:
		share.wait += o.now() - p.exited
		s.account.started[id] = share
		s.finish(id)
	}
	return nil
}
