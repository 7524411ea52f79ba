package gate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
)

// refillInterval is how soon the next cycle follows if the gates have changed which jobs belong in a full window.
const refillInterval = 50 * time.Millisecond

// rotateInterval is how long the same parked jobs have their turn, so that frequent cycles can reuse the verdicts.
const rotateInterval = time.Second

// Cycle is the input of one run of the stage.
type Cycle struct {
	Gates  []Gate
	View   *state.View
	Values func(node string) map[string]float64 // nil: there are none
}

// Stage holds the verdicts for one policy's queue. The zero value is ready for Select.
//
// In a queue longer than the window, deferred jobs are parked outside it, so that they hide no others. The gates see
// them again in turns, and a job that passes returns to the window in the next cycle.
type Stage struct {
	Restricts bool       // the last Select deferred a job or excluded a node
	Deferred  []Deferral // by the last Select

	memories map[memoryKey]*memory
	parked   map[core.JobID]*parkedJob
	turn     uint64
	rotated  time.Time         // when the parked jobs last took turns
	sets     map[setKey]uint32 // valid for one Select
}

// Deferral is a deferred job, with the nodes that it could use without that gate.
type Deferral struct {
	Job core.JobID
	match.Shape
}

type memoryKey struct {
	name   string
	shadow bool
	round  int
}

// parkedJob is a job that was deferred when the gates last saw it.
type parkedJob struct {
	asked uint64 // the turn in which they saw it
	seen  uint64 // the last turn in which it was eligible
}

type setKey struct {
	set     uint32
	without *exclusion
}

// Select fills the window from an updated queue with jobs that pass the gates. It returns the gates' state changes,
// sorted by plugin. An error means that ctx is done.
func (s *Stage) Select(
	ctx context.Context, c Cycle, q *eligible.Queue, w *window.Window, options window.Options,
) (changes []core.StateChange, _ error) {
	s.turn, s.sets, s.Restricts, s.Deferred = s.turn+1, map[setKey]uint32{}, false, s.Deferred[:0]
	long := q.Len() > options.Size
	again := s.park(q, long, options.Size)
	w.Select(q, options)
	jobs := slices.Concat(w.Jobs, again)
	if len(again) > 0 {
		slices.SortFunc(jobs, eligible.InQueueOrder)
	}
	deferred, memories := map[*eligible.Candidate]string{}, make(map[memoryKey]*memory, len(c.Gates))
	for i := range c.Gates {
		g := &c.Gates[i]
		for number, round := range rounds(jobs) {
			if number > 0 && counts(g) {
				s.dropUnseen(g, round, deferred)
				continue
			}
			key := memoryKey{g.Name, g.Shadow != nil, number}
			m := cmp.Or(s.memories[key], &memory{})
			memories[key] = m
			written, err := ask(ctx, c, g, m, q, round)
			if err != nil {
				s.Forget()
				return nil, err
			}
			if g.Shadow == nil {
				changes = append(changes, written...)
				s.apply(m, q, round, deferred)
			}
		}
		if len(deferred) > 0 {
			jobs = slices.DeleteFunc(jobs, func(c *eligible.Candidate) bool {
				_, drop := deferred[c]
				return drop
			})
		}
	}
	s.memories = memories
	s.settle(q, w, again, jobs, deferred, long)
	slices.SortFunc(changes, func(a, b core.StateChange) int { return strings.Compare(a.Plugin, b.Plugin) })
	return changes, nil
}

// rounds divides candidates among the calls of a gate, whose verdicts name jobs: no call has two of the same job. The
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

// dropUnseen removes the further candidates of jobs behind a gate that counts. It must see all jobs in one call, so it
// judges each in only one partition.
func (s *Stage) dropUnseen(g *Gate, jobs []*eligible.Candidate, deferred map[*eligible.Candidate]string) {
	if g.Shadow != nil {
		return
	}
	for _, c := range jobs {
		deferred[c] = ""
	}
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

// ask brings a gate's verdicts on the jobs up to date, and returns its writes.
func ask(ctx context.Context, c Cycle, g *Gate, m *memory, q *eligible.Queue, jobs []*eligible.Candidate) ([]core.StateChange, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	data := m.data.Read(c.View, g.Name, g.Inputs)
	m.refresh(hashInputs(g, q, data), q.Now)
	stale := m.stale(g, jobs)
	if len(stale) == 0 {
		return nil, nil
	}
	answer, fault := g.Call(ctx, newRequest(c, g, &q.Assessor, q.Priorities, stale, data))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	verdicts := m.verdictsOf(g, stale, &q.Nodes, answer, fault)
	if g.Shadow != nil && fault != nil {
		g.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "job " + stale[0].Job.DisplayID(), Reason: fault.Error()})
	} else if g.Shadow != nil {
		m.report(g, stale, verdicts)
	}
	if m.keep(verdicts, jobs); fault != nil {
		return nil, nil
	}
	return plugindata.Changes(c.View, g.Name, data.Changes()), nil
}

// apply restricts the jobs by one gate's verdicts, and adds those that do not pass to deferred.
func (s *Stage) apply(m *memory, q *eligible.Queue, jobs []*eligible.Candidate, deferred map[*eligible.Candidate]string) {
	for _, c := range jobs {
		v := m.verdicts[c.ID]
		c.Ranks = cmp.Or(v.ranks, c.Ranks)
		if v.deferred == "" && len(v.exclusions) == 0 {
			continue
		}
		s.Restricts = true
		q.WakeAt(m.since.Add(verdictLife))
		before := Deferral{c.ID, c.Shape}
		if reason := s.restrict(q, c, v); reason != "" {
			deferred[c], s.Deferred = reason, append(s.Deferred, before)
		}
	}
}

// restrict applies a verdict to a candidate, and returns the reason if that leaves it no start.
func (s *Stage) restrict(q *eligible.Queue, c *eligible.Candidate, v *verdict) (reason string) {
	if v.deferred != "" {
		if c.Count = min(c.Count, v.allow); c.Count == 0 {
			return v.deferred
		}
	}
	for _, e := range v.exclusions {
		if !s.exclude(q, c, e) {
			return e.reason
		}
	}
	return ""
}

// exclude removes nodes from a job's set, and reports whether enough are left.
func (s *Stage) exclude(q *eligible.Queue, c *eligible.Candidate, e *exclusion) bool {
	sets, key := &q.Match.Sets, setKey{c.Set, e}
	if !sets.Nodes(c.Set).Overlaps(e.nodes) {
		return true
	}
	if _, known := s.sets[key]; !known {
		left := q.Nodes.NewSet()
		left.AddExcept(sets.Nodes(c.Set), e.nodes)
		s.sets[key] = sets.AddRows(slices.Collect(left.All()))
	}
	needed := c.Nodes
	if c.Set = s.sets[key]; c.Split != nil {
		needed = c.Split.MinNodes
	}
	return sets.Nodes(c.Set).Len() >= needed
}

// settle removes the deferred jobs from the window, sets their reasons, and updates the parked jobs.
func (s *Stage) settle(
	q *eligible.Queue, w *window.Window, again, passed []*eligible.Candidate, deferred map[*eligible.Candidate]string, long bool,
) {
	refill, rotate := false, q.Now.Sub(s.rotated).Abs() >= rotateInterval
	if rotate {
		s.rotated = q.Now
	}
	for _, c := range again {
		if reason, still := deferred[c]; still {
			if rotate {
				s.parked[c.ID].asked = s.turn
			}
			q.SetReason(c.Job, because(reason))
		} else {
			delete(s.parked, c.ID)
			refill = true
		}
	}
	if len(deferred) > 0 {
		settled := map[core.JobID]bool{} // jobs with several candidates that pass in one, or have their reason
		for _, c := range passed {
			if c.Alternative > 0 {
				settled[c.ID] = true
			}
		}
		s.Deferred = slices.DeleteFunc(s.Deferred, func(d Deferral) bool { return settled[d.Job] })
		w.Drop(func(c *eligible.Candidate) bool {
			reason, drop := deferred[c]
			if reason == "" || settled[c.ID] {
				return drop
			}
			settled[c.ID] = true
			q.Withhold(c.Record)
			q.SetReason(c.Job, because(reason))
			if long {
				s.parked[c.ID], refill = &parkedJob{s.turn, s.turn}, true
			}
			return true
		})
	}
	if len(s.parked) > 0 {
		s.Restricts = true
		q.WakeAt(q.Now.Add(verdictLife))
	}
	if refill {
		q.WakeAt(q.Now.Add(refillInterval))
	}
}
