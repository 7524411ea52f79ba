package scheduler

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// desk is a policy with the partitions that it decides about. There is one, unless a
// partition has a policy of its own.
type desk struct {
	policy     Policy
	partitions []string
}

// takeDesks returns who decides about what, the partition of the highest tier first and
// equal ones by name, and what to call when the cycle is over.
func (s *Scheduler) takeDesks(view *state.View) (desks []desk, done func()) {
	var taken []func()
	partitions := slices.Clone(view.Rules().Spec().Partitions)
	slices.SortStableFunc(partitions, func(a, b core.Partition) int { return cmp.Compare(b.Tier, a.Tier) })
	for _, partition := range partitions {
		policy, giveBack := s.policies.Take(partition.Name)
		taken = append(taken, giveBack)
		at := slices.IndexFunc(desks, func(d desk) bool { return d.policy == policy })
		if at < 0 {
			at = len(desks)
			desks = append(desks, desk{policy: policy})
		}
		desks[at].partitions = append(desks[at].partitions, partition.Name)
	}
	return desks, func() {
		for _, giveBack := range taken {
			giveBack()
		}
	}
}

// cycle answers a view, one desk after another: each sees what those before it have left.
// Unless it is forced, no policy is asked about a picture that shows what the last one
// showed to it.
func (s *Scheduler) cycle(ctx context.Context, view *state.View, force bool) (Outcome, error) {
	desks, done := s.takeDesks(view)
	defer done()
	if !s.resumed {
		s.resume(view)
	}
	force = s.absent.refresh(view, s.clock()) || force
	due := s.due(force)
	var all Outcome
	timed, next := false, time.Time{}
	settled, told := make(map[Policy]uint64, len(desks)), make(map[Policy][]core.ExpectedStart, len(desks))
	var expected []core.ExpectedStart
	for i, d := range desks {
		out, mark, err := s.answer(ctx, view, sceneOf(view, d, desks), d.policy, force)
		settled[d.policy], told[d.policy] = mark, s.told[d.policy]
		expected = append(expected, told[d.policy]...)
		if i == 0 {
			all = out
		} else {
			all.add(out)
		}
		if err != nil || ctx.Err() != nil {
			return all, err
		}
		timed = timed || s.picture.timed
		if p := s.picture.next; next.IsZero() || !p.IsZero() && p.Before(next) {
			next = p
		}
		view = s.view()
	}
	s.settled, s.timed, s.next = settled, timed, next
	s.told, s.last = told, expected
	maps.DeleteFunc(s.pictures, func(policy Policy, _ *picture) bool {
		_, decides := settled[policy]
		return !decides
	})
	s.publishStrandings()
	if !due {
		s.owed = s.owed || !slices.EqualFunc(expected, s.Expected(), sameStart)
		return all, nil
	}
	if err := s.remember(ctx, view, &all); err != nil {
		return all, err
	}
	s.expect(expected) // nobody is told of what another leader would not keep
	return all, nil
}

// sceneOf returns the part of a view that one of the desks decides about.
func sceneOf(view *state.View, d desk, desks []desk) scene {
	if len(desks) > 1 {
		return section{view, d.partitions}
	}
	return view
}

// section is a view of which only the jobs of some partitions wait.
type section struct {
	*state.View
	partitions []string
}

// Pending implements scene.
func (s section) Pending() iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range s.View.Pending() {
			if s.includes(job.Spec) && !yield(job) {
				return
			}
		}
	}
}

func (s section) includes(spec *core.JobSpec) bool {
	for partition := range strings.SplitSeq(cmp.Or(spec.On().Partitions, spec.Partition), ",") {
		if s.decides(partition) {
			return true
		}
	}
	return false
}

func (s section) decides(partition string) bool { return slices.Contains(s.partitions, partition) }
