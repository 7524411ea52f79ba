package gate

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
)

// refillInterval is how soon the next cycle follows if the rules have changed which jobs belong in a full window.
const refillInterval = 50 * time.Millisecond

// Stage holds the verdicts for one policy's queue. The zero value is ready for Select.
type Stage struct {
	Restricts  bool       // the last Select deferred a job or excluded a node
	Deferred   []Deferral // by the last Select
	Unfinished bool       // the last Review or CheckClaims has left starts to another pass

	caches    map[cacheKey]*verdictCache
	parking   parking
	refusals  map[place]refusal
	lookahead lookahead // of the last Select
	repeated  bool      // the last CheckClaims has asked for another pass, and allowed no start
}

// Deferral is a deferred job, with the nodes that it could use without that rule.
type Deferral struct {
	Job       core.JobID
	Partition string
	match.Shape
	Reason string
	Until  time.Time // when it is expected to pass; zero: unknown

	IsBehindClaim bool // the rule would defer it only once a job ahead of it has started
}

func (d Deferral) pendingReason() cluster.Verdict {
	if d.IsBehindClaim {
		return cluster.Verdict{Reason: core.ReasonPriority}
	}
	return Because(d.Reason)
}

func (d Deferral) endsBefore(other Deferral) bool {
	return !d.Until.IsZero() && (other.Until.IsZero() || d.Until.Before(other.Until))
}

// Select fills the window from an updated queue with jobs that pass the rules. It returns the rules' state changes,
// sorted by plugin. An error means that ctx is done.
func (s *Stage) Select(
	ctx context.Context, c Cycle, q *eligible.Queue, w *window.Window, options window.Options,
) (changes []core.StateChange, _ error) {
	s.Unfinished = false
	s.dropOutdatedRefusals(c, q.Now)

	// Choose the jobs: the window's, and the parked ones whose turn has come.
	if slices.ContainsFunc(c.Gates, func(g Gate) bool { return g.seesAllJobs() && g.Shadow == nil }) {
		q.SeesAlternatives = false
	}
	returned := s.parking.begin(q, options.Size)
	w.Select(q, options)
	jobs := slices.Concat(w.Jobs, returned)
	if len(returned) > 0 {
		slices.SortFunc(jobs, eligible.InQueueOrder)
	}

	// Ask the rules, again for each further partition that a refused job tries.
	x := newSelection(c, q, s.caches, s.refusals)
	choices := newPartitionChoices(q, jobs)
	x.judgeAll(ctx, jobs)
	for ctx.Err() == nil && choices.advance(jobs, x.deferred) {
		x.attempt++
		x.judgeAll(ctx, jobs)
	}
	if x.attempt > 0 {
		w.Reorder()
	}

	// Look beyond the verdicts that end with running jobs.
	s.lookahead = x.lookAhead(ctx, jobs, s.lookahead)
	if err := ctx.Err(); err != nil {
		s.Forget()
		return nil, err
	}

	// Publish the result.
	s.caches, s.Restricts = x.caches, x.restricts
	s.dropDeferred(q, w, jobs, x.deferred)
	s.parking.end(q, returned, x.deferred, s.lookahead.isClaimant)
	s.Restricts = s.Restricts || len(s.parking.jobs) > 0
	for _, name := range slices.Sorted(maps.Keys(x.written)) {
		changes = append(changes, x.written[name]...)
	}
	return changes, nil
}

// Forget drops the verdicts, because the state changes that came with them were not committed.
func (s *Stage) Forget() { s.caches = nil }

// Excluded returns the reason for each node that the rules of the last Select keep a job off, in one partition.
func (s *Stage) Excluded(job core.JobID, partition string) map[string]string {
	reasons := map[string]string{}
	for key, cache := range s.caches {
		v := cache.verdicts[place{job: job, partition: partition}]
		if v == nil || key.shadow || key.isHypothetical {
			continue
		}
		for _, e := range v.exclusions {
			for _, name := range e.names {
				reasons[name] = max(reasons[name], e.reason)
			}
		}
	}
	return reasons
}

// dropDeferred removes the deferred candidates from the window. It withholds and parks a job of which none is left, and
// sets its reason.
func (s *Stage) dropDeferred(q *eligible.Queue, w *window.Window, jobs []*eligible.Candidate, deferred deferrals) {
	s.Deferred = s.Deferred[:0]
	if len(deferred) == 0 {
		return
	}
	isSettled := map[core.JobID]bool{} // it passes in another partition, or has its reason
	for _, c := range jobs {
		if deferred.has(c) {
			s.Deferred = append(s.Deferred, deferred[c])
		} else if c.Alternative > 0 {
			isSettled[c.ID] = true
		}
	}
	s.Deferred = slices.DeleteFunc(s.Deferred, func(d Deferral) bool { return isSettled[d.Job] })
	w.Drop(func(c *eligible.Candidate) bool {
		if deferred.has(c) && !isSettled[c.ID] {
			isSettled[c.ID] = true
			q.Withhold(c.Record)
			q.SetReason(c.Job, deferred[c].pendingReason())
			if !s.lookahead.isClaimant(c.ID) {
				s.parking.add(q, c.ID)
			}
		}
		return deferred.has(c)
	})
}
