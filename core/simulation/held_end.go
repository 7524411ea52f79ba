package simulation

import (
	"container/heap"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// maxReruns ends a simulation in which an automation requeues a job whenever it exits.
const maxReruns = 100

// hold notes a job that has exited, and keeps its nodes while automations decide about its end.
func (o *operations) hold(j *job) {
	o.held, o.jobs[j.id].exited = append(o.held, j.id), o.now()
	heap.Push(&o.s.ends, end{at: hanging, job: j.id})
	j.running = true
}

func (o *operations) isHeld(id core.JobID) bool { return slices.Contains(o.held, id) }

// followHeld catches up with a job whose end was held open. If it is requeued, it does all its work again.
func (o *operations) followHeld(j *job) error {
	s, id := o.s, j.id
	job, p := s.store.View().Job(id), o.jobs[id]
	if job.State.Allocated() {
		return nil
	}
	o.held = slices.DeleteFunc(o.held, func(other core.JobID) bool { return other == id })
	s.ends.remove(id)
	j.running = false
	switch job.State {
	case core.JobPending:
		p.saved, p.began, s.active = 0, none, o.now()
		if p.reruns++; p.reruns > maxReruns {
			return core.Errorf(core.Invalid, "job %d was requeued %d times after it had exited: limit its attempts", id, p.reruns)
		}
	case core.JobCancelled:
		o.totals.Cancelled++
		s.drop(j, FateKilled)
	default:
		j.share.wait += o.now() - p.exited
		s.finish(j)
	}
	return nil
}
