package simulation

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// backlog has the submissions that a limit on the number of jobs has turned away. Their users submit them again when a job
// has ended, as workflow managers do. Their waits count from the first try.
type backlog struct {
	lines []*line
	byKey map[cluster.Key]*line
	size  int
	tried int // tracker.over at the last try
}

// line has the submissions that wait for the same limits, and those that depend on them.
type line struct{ arrivals []*arrival }

func (b *backlog) add(a *arrival, to *line) {
	a.heldBack = to
	to.arrivals = append(to.arrivals, a)
	b.size++
}

func (b *backlog) lineOf(a *arrival) *line {
	key := cluster.KeyOf(&a.request.Parts[0].Spec)
	if b.byKey == nil {
		b.byKey = map[cluster.Key]*line{}
	}
	if b.byKey[key] == nil {
		b.byKey[key] = &line{}
		b.lines = append(b.lines, b.byKey[key])
	}
	return b.byKey[key]
}

// backlogIsDue reports whether a job has ended since the last try.
func (s *simulation) backlogIsDue() bool { return s.backlog.size > 0 && s.backlog.tried != s.over }

// submit queues a request, counts its refusal, or adds it to the backlog.
func (s *simulation) submit(ctx context.Context, a *arrival) error {
	s.active = s.elapsed()
	waitsIn, err := s.trySubmit(ctx, a)
	if waitsIn != nil {
		s.backlog.add(a, waitsIn)
	}
	return err
}

// submitBacklog submits each line's requests in order, until one finds no room.
func (s *simulation) submitBacklog(ctx context.Context) error {
	b := &s.backlog
	for again := s.backlogIsDue(); again; {
		again = false
		for _, l := range b.lines {
			for len(l.arrivals) > 0 {
				a := l.arrivals[0]
				waitsIn, err := s.trySubmit(ctx, a)
				if err != nil {
					return err
				}
				if waitsIn == l {
					break
				}
				l.arrivals, a.heldBack = l.arrivals[1:], nil
				b.size--
				if waitsIn != nil {
					b.add(a, waitsIn)
					again = true
				}
			}
		}
	}
	b.tried = s.over
	return nil
}

// trySubmit returns the line in which a request must wait, or nil if it is now queued or refused for good.
func (s *simulation) trySubmit(ctx context.Context, a *arrival) (waitsIn *line, _ error) {
	for _, p := range a.request.After {
		if before := s.arrivals.all[p.Request].heldBack; p.Kind != core.Singleton && before != nil {
			return before, nil
		}
	}
	if s.lacksPrerequisite(a.request) {
		s.account.refuse(a, core.Errorf(core.Denied, "it depends on a job that is refused or killed"))
		return nil, nil
	}
	jobs := s.submissionsOf(a)
	id, refusal, err := s.enqueue(ctx, a, jobs)
	switch {
	case err != nil:
		return nil, err
	case refusal == nil:
		a.id = id
		s.track(a)
		s.planCancellations(a)
		s.planEarlierStarts(a)
	case core.KindOf(refusal) == core.Exhausted && s.fitsCountLimits(&jobs[0].Spec, len(a.request.Runs)):
		return s.backlog.lineOf(a), nil
	default:
		s.account.refuse(a, refusal)
	}
	return nil, nil
}

// fitsCountLimits reports whether so many jobs could be submitted to an empty queue.
func (s *simulation) fitsCountLimits(admitted *core.JobSpec, jobs int) bool {
	takes := s.classes.Of(s.store.View().Rules(), admitted).Queued(nil, uint32(jobs))
	return !slices.ContainsFunc(takes, func(t cluster.Take) bool { return t.Amount > t.Most })
}
