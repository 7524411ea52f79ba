package simulation

import (
	"container/heap"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// setPeerPreemption says whether a policy that declares the input "peers" may requeue running jobs.
func (s *simulation) setPeerPreemption(allowed bool) error {
	spec, index := s.store.View().Spec()
	spec.Partitions = slices.Clone(spec.Partitions)
	spec.Partitions[0].Preempt, spec.Partitions[0].PreemptPeers = core.PreemptRequeue, allowed
	_, err := s.apply(core.ReplaceSpec{Spec: spec, Seen: index, By: "simulation"})
	return err
}

// requeuePreempted ends the victims of the last plan at once. They lose their work and are pending again.
func (s *simulation) requeuePreempted() error {
	for _, id := range s.preempted {
		heap.Remove(&s.ends, s.ends.find(id))
		s.ops.interrupt(id)
		s.account.preemptions++
		if err := s.exit(id); err != nil {
			return err
		}
		s.noteDelay(id)
	}
	s.preempted = nil
	return nil
}

// noteDelay makes the end of a requeued job's delay an event.
func (s *simulation) noteDelay(id core.JobID) {
	for _, job := range s.records(id) {
		if until := job.Paused().Backoff.Until; until.After(s.now) {
			at, _ := slices.BinarySearch(s.delays, until.Sub(epoch))
			s.delays = slices.Insert(s.delays, at, until.Sub(epoch))
		}
	}
}
