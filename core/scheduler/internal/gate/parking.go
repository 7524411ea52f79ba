package gate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// rotateInterval is how long the same parked jobs have their turn, so that frequent cycles can reuse the verdicts.
const rotateInterval = time.Second

// parking keeps the deferred jobs of a queue that is longer than the window outside it, so that they hide no others. The
// rules see them again in turns, and a job that passes returns to the window in the next cycle.
type parking struct {
	jobs    map[core.JobID]*parkedJob // nil: the queue is short
	turn    uint64
	rotated time.Time // when the jobs last took turns
}

// parkedJob is a job that was deferred when the rules last saw it.
type parkedJob struct {
	asked uint64 // the turn in which they saw it
	seen  uint64 // the last turn in which it was eligible
}

// begin removes the parked jobs from a queue, and returns those whose turn has come, at most one window.
func (p *parking) begin(q *eligible.Queue, windowSize int) (returned []*eligible.Candidate) {
	p.turn++
	if q.Len() <= windowSize {
		p.jobs = nil
		return nil
	}
	if p.jobs == nil {
		p.jobs = map[core.JobID]*parkedJob{}
	}
	entries := p.withhold(q)
	if len(entries) > windowSize {
		slices.SortStableFunc(entries, func(a, b parkedEntry) int { return cmp.Compare(a.asked, b.asked) })
		entries = entries[:windowSize]
	}
	candidates := make([]eligible.Candidate, len(entries))
	for i := range entries {
		q.Expand(&entries[i].Entry, &candidates[i])
		returned = append(returned, &candidates[i])
	}
	return returned
}

type parkedEntry struct {
	eligible.Entry
	asked uint64
}

// withhold takes the entries of the parked jobs out of a queue, and forgets the jobs that have none.
func (p *parking) withhold(q *eligible.Queue) (entries []parkedEntry) {
	for i := 0; i < len(q.Entries) && len(entries) < len(p.jobs); i++ {
		e := q.Entries[i]
		if e.Kind == 0 {
			continue
		}
		if job := p.jobs[q.ID(&e)]; job != nil {
			job.seen = p.turn
			entries = append(entries, parkedEntry{Entry: e, asked: job.asked})
			q.Withhold(e.Record)
			q.Remove(e.Record)
		}
	}
	if len(entries) < len(p.jobs) {
		maps.DeleteFunc(p.jobs, func(_ core.JobID, job *parkedJob) bool { return job.seen != p.turn })
	}
	return entries
}

// add parks a job of the window if the queue is long. Another job then takes its place soon.
func (p *parking) add(q *eligible.Queue, id core.JobID) {
	if p.jobs != nil {
		p.jobs[id] = &parkedJob{asked: p.turn, seen: p.turn}
		q.WakeAt(q.Now.Add(refillInterval))
	}
}

// end takes the verdicts on the jobs that begin has returned. A job with a claim must be in every cycle.
func (p *parking) end(q *eligible.Queue, returned []*eligible.Candidate, deferred deferrals, isClaimant func(core.JobID) bool) {
	rotates := q.Now.Sub(p.rotated).Abs() >= rotateInterval
	if rotates {
		p.rotated = q.Now
	}
	for _, c := range returned {
		if deferred.has(c) {
			q.SetReason(c.Job, deferred[c].pendingReason())
		}
		switch {
		case !deferred.has(c) || isClaimant(c.ID):
			delete(p.jobs, c.ID)
			q.WakeAt(q.Now.Add(refillInterval))
		case rotates:
			p.jobs[c.ID].asked = p.turn
		}
	}
	if len(p.jobs) > 0 {
		q.PollAt(q.Now.Add(verdictLife))
	}
}
