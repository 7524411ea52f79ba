package state

import "github.com/rowelhq/rowel/core"

// SkipJobs leaves out the next n job IDs. It is for a state whose newest entries are lost:
// IDs that those gave out must not be given to other jobs, which agents would take for the
// ones they know. It is no command: replicas that run would differ.
func (s *Store) SkipJobs(n uint64) {
	s.editHead(func(h *head) { h.nextJob += core.JobID(n) })
}

// MarkRecovered treats a state whose newest entries are lost like a restored one: attempts that it holds as running
// may have finished and are not launched again, and new attempts get unused numbers. It is no command either.
func (s *Store) MarkRecovered() {
	s.editHead(func(h *head) { h.restored, h.restores = h.index, h.restores+1 })
}

func (s *Store) editHead(edit func(*head)) {
	s.writer.Lock()
	defer s.writer.Unlock()
	next := s.current.Load().data
	edit(&next.head)
	s.publish(next)
}
