package scheduler

import (
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// LongestIdleWait returns the job that a policy or gate has left pending the longest, with or without a reason, while
// idle nodes could run it. The job is 0 if there is none. Any goroutine may call it.
func (s *Scheduler) LongestIdleWait() (core.JobID, time.Duration) {
	now := s.clock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idleWait.job == 0 || now.Sub(s.idleWait.since) < strandedGrace {
		return 0, 0
	}
	return s.idleWait.job, now.Sub(s.idleWait.since)
}

// idleWait is a job that has been pending beside idle nodes without interruption.
type idleWait struct {
	job   core.JobID
	since time.Time
}

func (w *idleWait) keepLonger(other idleWait) {
	if other.job != 0 && (w.job == 0 || other.since.Before(w.since)) {
		*w = other
	}
}

// idleWaits follows the jobs of one policy that are pending beside idle nodes.
type idleWaits struct {
	since   map[core.JobID]time.Time
	longest idleWait
	checked time.Time
}

// update reads the jobs that are now pending beside idle nodes, at most once in strandedInterval.
func (w *idleWaits) update(jobs iter.Seq[core.JobID], now time.Time) {
	if now.Sub(w.checked).Abs() < strandedInterval {
		return
	}
	before := w.since
	*w = idleWaits{since: map[core.JobID]time.Time{}, checked: now}
	for job := range jobs {
		since, known := before[job]
		if !known {
			since = now
		}
		w.since[job] = since
		w.longest.keepLonger(idleWait{job, since})
	}
}

// plannedBesideIdle yields the jobs that a valid plan leaves beside idle nodes.
func plannedBesideIdle(input *abi.Picture, plan *abi.Plan) iter.Seq[core.JobID] {
	return func(yield func(core.JobID) bool) {
		for _, row := range plancheck.BesideIdle(input, plan) {
			if !yield(core.JobID(input.Jobs.ID[row])) {
				return
			}
		}
	}
}

// gatedBesideIdle yields the jobs that gates have deferred although idle nodes hold their even shares.
func (p *pipeline) gatedBesideIdle(yield func(core.JobID) bool) {
	idle := map[match.Shape]uint32{}
	for _, d := range p.gates.Deferred {
		count, known := idle[d.Shape]
		if !known {
			for row := range p.queue.Match.Sets.Nodes(d.Set).All() {
				if node := p.queue.Nodes.List[row]; node.Jobs == 0 && d.Need.FitsIn(node.Capacity) {
					count++
				}
			}
			idle[d.Shape] = count
		}
		if count >= d.Nodes && !d.IsBehindClaim && !yield(d.Job) {
			return
		}
	}
}
