package gate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
)

// refillInterval is how soon the next cycle follows if the rules have changed which jobs belong in a full window.
const refillInterval = 50 * time.Millisecond

// rotateInterval is how long the same parked jobs have their turn, so that frequent cycles can reuse the verdicts.
const rotateInterval = time.Second

// Stage holds the verdicts for one policy's queue. The zero value is ready for Select.
//
// In a queue longer than the window, deferred jobs are parked outside it, so that they hide no others. The rules see
// them again in turns, and a job that passes returns to the window in the next cycle.
type Stage struct {
	Restricts  bool       // the last Select deferred a job or excluded a node
	Deferred   []Deferral // by the last Select
	Unfinished bool       // the last Review has left starts to another pass

	memories map[memoryKey]*memory
	parked   map[core.JobID]*parkedJob
	turn     uint64
	rotated  time.Time // when the parked jobs last took turns

	refusals     map[place]refusal
	failedReview bool // a call of the last Review has failed
}

// Deferral is a deferred job, with the nodes that it could use without that rule.
type Deferral struct {
	Job       core.JobID
	Partition string
	match.Shape
	Reason string
	Until  time.Time // when the rule expects it to pass; zero: unknown
}

func (d Deferral) endsBefore(other Deferral) bool {
	return !d.Until.IsZero() && (other.Until.IsZero() || d.Until.Before(other.Until))
}

type memoryKey struct {
	ruleKey
	attempt int // of a rule that sees all jobs; see partitionChoices
}

// parkedJob is a job that was deferred when the rules last saw it.
type parkedJob struct {
	asked uint64 // the turn in which they saw it
	seen  uint64 // the last turn in which it was eligible
}

// selection is the state of one Select.
type selection struct {
	Cycle
	queue        *eligible.Queue
	restrictions *restrictions
	memories     map[memoryKey]*memory
	written      map[string][]core.StateChange // by each rule's last call
	deferred     map[*eligible.Candidate]Deferral
}

// Select fills the window from an updated queue with jobs that pass the rules. It returns the rules' state changes,
// sorted by plugin. An error means that ctx is done.
func (s *Stage) Select(
	ctx context.Context, c Cycle, q *eligible.Queue, w *window.Window, options window.Options,
) (changes []core.StateChange, _ error) {
	s.turn, s.Restricts, s.Unfinished = s.turn+1, false, false
	s.dropOutdatedRefusals(c, q.Now)
	if slices.ContainsFunc(c.Gates, func(g Gate) bool { return g.seesAllJobs() && g.Shadow == nil }) {
		q.SeesAlternatives = false
	}
	long := q.Len() > options.Size
	again := s.park(q, long, options.Size)
	w.Select(q, options)
	jobs := slices.Concat(w.Jobs, again)
	if len(again) > 0 {
		slices.SortFunc(jobs, eligible.InQueueOrder)
	}
	x := &selection{
		Cycle: c, queue: q, restrictions: newRestrictions(q), memories: map[memoryKey]*memory{}, written: map[string][]core.StateChange{},
	}
	choices := newPartitionChoices(q, jobs)
	attempt := 0
	for more := true; more; attempt++ {
		if err := s.applyRules(ctx, x, jobs, attempt); err != nil {
			s.Forget()
			return nil, err
		}
		more = choices.advance(jobs, x.deferred)
	}
	if attempt > 1 {
		w.Reorder()
	}
	s.memories = x.memories
	s.settle(q, w, again, jobs, x.deferred, long)
	for _, name := range slices.Sorted(maps.Keys(x.written)) {
		changes = append(changes, x.written[name]...)
	}
	return changes, nil
}

// applyRules passes the jobs through all rules once, and sets x.deferred.
func (s *Stage) applyRules(ctx context.Context, x *selection, jobs []*eligible.Candidate, attempt int) error {
	x.deferred = map[*eligible.Candidate]Deferral{}
	clear(x.restrictions.excluded)
	for i := 0; i < len(jobs) && len(s.refusals) > 0; i++ {
		if r, refused := s.refusals[placeOf(jobs[i])]; refused {
			s.restrict(x, jobs[i], &verdict{deferred: r.reason}, r.at)
		}
	}
	for i := range x.Gates {
		g := &x.Gates[i]
		if len(x.deferred) > 0 {
			jobs = slices.DeleteFunc(slices.Clone(jobs), func(c *eligible.Candidate) bool { return x.deferred[c].Reason != "" })
		}
		key, calls := memoryKey{ruleKey: g.key()}, rounds(jobs)
		if g.seesAllJobs() {
			key.attempt, calls = attempt, calls[:1] // only for a shadow rule are there more
		}
		m := cmp.Or(x.memories[key], s.memories[key], &memory{})
		x.memories[key] = m
		for _, round := range calls {
			if err := x.ask(ctx, g, m, round); err != nil {
				return err
			}
			for i := 0; i < len(round) && g.Shadow == nil; i++ {
				s.restrict(x, round[i], m.verdicts[placeOf(round[i])], m.since)
			}
		}
	}
	return nil
}

// rounds divides candidates among the calls of a rule, whose verdicts name jobs: no call has two of the same job. The
// first has each job in the best partition that is left.
func rounds(jobs []*eligible.Candidate) [][]*eligible.Candidate {
	if !slices.ContainsFunc(jobs, func(c *eligible.Candidate) bool { return c.Alternative > 0 }) {
		return [][]*eligible.Candidate{jobs}
	}
	numbers := map[core.JobID][]uint32{}
	for _, c := range jobs {
		numbers[c.ID] = append(numbers[c.ID], c.Alternative)
		slices.Sort(numbers[c.ID])
	}
	var all [][]*eligible.Candidate
	for _, c := range jobs {
		round := slices.Index(numbers[c.ID], c.Alternative)
		for len(all) <= round {
			all = append(all, nil)
		}
		all[round] = append(all[round], c)
	}
	return all
}

// Forget drops the verdicts, because the state changes that came with them were not committed.
func (s *Stage) Forget() { s.memories = nil }

// park removes the parked jobs from a long queue, and returns those whose turn has come, at most limit.
func (s *Stage) park(q *eligible.Queue, long bool, limit int) (again []*eligible.Candidate) {
	if !long || s.parked == nil {
		s.parked = map[core.JobID]*parkedJob{}
		return nil
	}
	type waiting struct {
		entry eligible.Entry
		asked uint64
	}
	var all []waiting
	for i := 0; i < len(q.Entries) && len(all) < len(s.parked); i++ {
		if e := q.Entries[i]; e.Kind != 0 {
			if p := s.parked[q.ID(&e)]; p != nil {
				p.seen, all = s.turn, append(all, waiting{e, p.asked})
				q.Withhold(e.Record)
				q.Remove(e.Record)
			}
		}
	}
	if len(all) < len(s.parked) {
		maps.DeleteFunc(s.parked, func(_ core.JobID, p *parkedJob) bool { return p.seen != s.turn })
	}
	if len(all) > limit {
		slices.SortStableFunc(all, func(a, b waiting) int { return cmp.Compare(a.asked, b.asked) })
		all = all[:limit]
	}
	store := make([]eligible.Candidate, len(all))
	for i := range all {
		q.Expand(&all[i].entry, &store[i])
		again = append(again, &store[i])
	}
	return again
}

// ask brings a rule's verdicts on the jobs up to date.
func (x *selection) ask(ctx context.Context, g *Gate, m *memory, jobs []*eligible.Candidate) error {
	if len(jobs) == 0 {
		return nil
	}
	q := x.queue
	m.refresh(g, hashInputs(x.Cycle, g, q, m.data.Read(x.View, g.Name, g.Inputs)), q.Now)
	stale := m.stale(g, jobs, q.Now)
	if len(stale) == 0 {
		return nil
	}
	source := requestSource{Cycle: x.Cycle, gate: g, assessor: &q.Assessor, priorities: q.Priorities, data: &m.data}
	question := call{Cycle: x.Cycle, gate: g, purpose: forVerdicts, now: q.Now, request: source.pending}
	r := question.ask(ctx, stale)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	verdicts := m.verdictsOf(g, stale, q, &r)
	switch {
	case g.Shadow != nil && r.fault != nil:
		g.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "job " + stale[0].Job.DisplayID(), Reason: r.fault.Error()})
	case g.Shadow != nil:
		m.report(g, stale, verdicts)
	case r.data != nil:
		x.written[g.Name] = plugindata.Changes(x.View, g.Name, r.data.Changes())
	}
	m.keep(g, stale, verdicts, q.Source)
	return nil
}

// restrict applies a verdict from a time to a job, and adds the job to x.deferred if it does not pass.
func (s *Stage) restrict(x *selection, c *eligible.Candidate, v *verdict, since time.Time) {
	c.Ranks = cmp.Or(v.ranks, c.Ranks)
	if v.deferred == "" && len(v.exclusions) == 0 {
		return
	}
	s.Restricts = true
	x.queue.PollAt(since.Add(verdictLife))
	if !v.until.IsZero() {
		x.queue.WakeAt(v.until)
	}
	d := Deferral{Job: c.ID, Partition: c.Spec.Partition, Shape: c.Shape, Until: v.until}
	if d.Reason = x.restrictions.apply(c, v); d.Reason != "" {
		x.deferred[c] = d
	}
}

// Excluded returns the reason for each node that the rules of the last Select keep a job off, in one partition.
func (s *Stage) Excluded(job core.JobID, partition string) map[string]string {
	reasons := map[string]string{}
	for key, m := range s.memories {
		v := m.verdicts[place{job: job, partition: partition}]
		if v == nil || key.shadow {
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

// settle removes the deferred jobs from the window, sets their reasons, and updates the parked jobs.
func (s *Stage) settle(
	q *eligible.Queue, w *window.Window, again, jobs []*eligible.Candidate, deferred map[*eligible.Candidate]Deferral, long bool,
) {
	refill, rotate := false, q.Now.Sub(s.rotated).Abs() >= rotateInterval
	if rotate {
		s.rotated = q.Now
	}
	for _, c := range again {
		if d, still := deferred[c]; still {
			if rotate {
				s.parked[c.ID].asked = s.turn
			}
			q.SetReason(c.Job, Because(d.Reason))
		} else {
			delete(s.parked, c.ID)
			refill = true
		}
	}
	s.Deferred = s.Deferred[:0]
	if len(deferred) > 0 {
		settled := map[core.JobID]bool{} // jobs with several candidates that pass in one, or have their reason
		for _, c := range jobs {
			if d, refused := deferred[c]; refused {
				s.Deferred = append(s.Deferred, d)
			} else if c.Alternative > 0 {
				settled[c.ID] = true
			}
		}
		s.Deferred = slices.DeleteFunc(s.Deferred, func(d Deferral) bool { return settled[d.Job] })
		w.Drop(func(c *eligible.Candidate) bool {
			d, drop := deferred[c]
			if !drop || settled[c.ID] {
				return drop
			}
			settled[c.ID] = true
			q.Withhold(c.Record)
			q.SetReason(c.Job, Because(d.Reason))
			if long {
				s.parked[c.ID], refill = &parkedJob{s.turn, s.turn}, true
			}
			return true
		})
	}
	if len(s.parked) > 0 {
		s.Restricts = true
		q.PollAt(q.Now.Add(verdictLife))
	}
	if refill {
		q.WakeAt(q.Now.Add(refillInterval))
	}
}
