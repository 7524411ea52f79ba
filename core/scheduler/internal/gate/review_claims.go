package gate

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
)

// HasLookedAhead reports whether the last Select has sought claims, so that its plan needs CheckClaims.
func (s *Stage) HasLookedAhead() bool { return s.lookahead.isActive }

// CheckClaims truncates a plan at the first start that its verdict does not cover, because the claims ahead of that job are
// no longer those of the Select. reserved has the plan's backfill reservations, which the next Select must be given.
func (s *Stage) CheckClaims(ctx context.Context, c Cycle, w *window.Window, plan *core.Plan, reserved []core.ExpectedStart) {
	q, starts := w.Queue, startsOf(plan)
	candidates := make(map[place]*eligible.Candidate, len(w.Jobs))
	for _, job := range w.Jobs {
		candidates[placeOf(job)] = job
	}
	candidateOf := func(start core.Start) *eligible.Candidate { return candidates[placeOfStart(q, start)] }

	// List the jobs that may have a claim after this plan, and find the first whose claim is new or gone.
	var claimants []eligible.Rank
	var changed []eligible.Rank
	for _, known := range s.lookahead.claims {
		claimants = append(claimants, known.Rank)
		if known.kind == byPolicy && !hasStart(reserved, known.ExpectedStart) {
			changed = append(changed, known.Rank)
		}
	}
	for _, next := range reserved[:min(len(reserved), maxClaims)] {
		if !hasStart(q.Backfill.Starts, next) {
			rank := candidateOf(core.Start{Job: next.Job, Partition: next.Partition}).Rank()
			claimants = append(claimants, rank)
			changed = append(changed, rank)
		}
	}
	if s.repeated { // the policy does not settle on its reservations
		changed = nil
	}

	// A start ahead of a claimant can change its claim. So a pass commits only the starts between two claimants.
	allowed := len(starts)
	for i, start := range starts {
		rank := candidateOf(start).Rank()
		isWithinJob := i > 0 && isSameJob(q, starts[i-1], start)
		isElsewhere := countAhead(claimants, rank) != countAhead(claimants, candidateOf(starts[0]).Rank())
		if !isWithinJob && (isElsewhere || countAhead(changed, rank) > 0) {
			allowed = i
			break
		}
	}

	// Each start was judged beside the claimants, but not together with the other starts.
	if allowed > 0 {
		rank := candidateOf(starts[0]).Rank()
		ahead := slices.DeleteFunc(slices.Clone(s.lookahead.claims), func(k claim) bool { return !k.Rank.Precedes(rank) })
		bound := slices.IndexFunc(starts[:allowed], func(start core.Start) bool {
			return isBound(q, withTimeLimit(q, candidateOf(start), start.TimeLimit), ahead)
		})
		if bound >= 0 {
			r := reviewStarts(ctx, c, q, withClaims(q, ahead).with(starts[:bound]...), starts[bound:allowed])
			allowed = endOfJob(q, starts, bound+r.allowed)
		}
	}

	s.repeated = allowed == 0 && len(changed) > 0
	if allowed < len(starts) || len(changed) > 0 {
		s.Unfinished = true
		truncate(q, plan, allowed)
	}
}

func hasStart(all []core.ExpectedStart, start core.ExpectedStart) bool {
	return slices.ContainsFunc(all, func(other core.ExpectedStart) bool {
		return other.Job == start.Job && other.Partition == start.Partition && other.At.Equal(start.At) && slices.Equal(other.Nodes, start.Nodes)
	})
}

func countAhead(ranks []eligible.Rank, of eligible.Rank) (count int) {
	for _, rank := range ranks {
		if rank.Precedes(of) {
			count++
		}
	}
	return count
}
