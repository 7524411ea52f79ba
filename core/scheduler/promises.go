package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// What a plan tells of jobs that wait is a promise: the next picture shows it, so that a policy can keep to it. A job may
// leave open where it runs, in which of several partitions or with which of several features, and a policy is shown one
// choice of nodes. So it stays with those that were promised, unless others would have room earlier. Then these are tried,
// and if the job does not start there, nor is to start earlier, the cycle is done again with what was promised.

// promises are those of earlier plans.
type promises struct {
	told  []core.ExpectedStart
	of    map[core.JobID]*core.ExpectedStart
	tried map[core.JobID]time.Time // when a job was last shown other nodes in vain
	firm  bool                     // no job is shown others
}

// recall gives the picture what was told before it is drawn.
func (p *picture) recall(told []core.ExpectedStart) {
	p.promises.told, p.promises.firm = told, false
	p.promises.of = make(map[core.JobID]*core.ExpectedStart, len(told))
	for i := range told {
		if first := &told[i]; p.promises.of[first.Job] == nil && !first.At.IsZero() { // of an array only the first
			p.promises.of[first.Job] = first
		}
	}
	maps.DeleteFunc(p.promises.tried, func(id core.JobID, _ time.Time) bool { return p.promises.of[id] == nil })
}

// drawPromises shows a policy what was told of the jobs in the picture.
func (p *picture) drawPromises() {
	c := &p.Promises
	c.Job, c.At, c.End, c.Node = c.Job[:0], c.At[:0], c.End[:0], c.Node[:0]
	rows := make(map[*core.ExpectedStart]int, len(p.promises.of))
	for row := range p.jobs {
		if start := p.promises.of[p.jobs[row].id]; start != nil {
			rows[start] = row
		}
	}
	for i := range p.promises.told {
		start := &p.promises.told[i]
		row, shown := rows[start]
		if !shown {
			continue
		}
		for _, name := range start.Nodes {
			if node, known := p.rows[name]; known {
				c.Node = append(c.Node, node)
			}
		}
		c.Job, c.At, c.End = append(c.Job, uint32(row)), append(c.At, start.At.UnixMilli()), append(c.End, uint32(len(c.Node)))
	}
}

// keep returns how a job is shown: as chosen for this picture, or on the nodes that it was promised.
func (p *picture) keep(chosen candidate, specs []*core.JobSpec) candidate {
	told := p.promises.of[chosen.job.ID]
	fixed := len(specs) == 1 && !chosen.spec.On().Spread && !p.particular(p.sites.of(askedBy(chosen.spec.On())))
	if told == nil || fixed || p.includes(&chosen, told) {
		return chosen
	}
	promised, possible := p.promised(&chosen, specs, told)
	if !possible {
		return chosen
	}
	tried, vain := p.promises.tried[chosen.job.ID]
	if !p.promises.firm && (!vain || p.now.Sub(tried) >= retryChoice) && p.roomFor(&chosen) < told.At.UnixMilli() {
		chosen.instead = told
		return chosen
	}
	return promised
}

// retryChoice is for how long a job stays with what it was promised after other nodes came to nothing.
const retryChoice = 5 * time.Second

// includes reports whether a policy that is shown a candidate can keep a promise.
func (p *picture) includes(c *candidate, told *core.ExpectedStart) bool {
	return c.elsewhere() == told.Partition && int(c.nodes) == len(told.Nodes) && !slices.ContainsFunc(told.Nodes, func(name string) bool {
		row, known := p.rows[name]
		return !known || !p.shapes.has(c.set, row)
	})
}

// promised returns a candidate that may have the promised nodes and no others, if they will still do.
func (p *picture) promised(chosen *candidate, specs []*core.JobSpec, told *core.ExpectedStart) (c candidate, possible bool) {
	partition := cmp.Or(told.Partition, chosen.job.Spec.Partition)
	at := slices.IndexFunc(specs, func(s *core.JobSpec) bool {
		return s.Partition == partition && s.On().Prefer == chosen.job.Spec.On().Prefer
	})
	if at < 0 || len(told.Nodes) < int(specs[at].Nodes) || len(told.Nodes) > int(specs[at].MostNodes()) {
		return c, false
	}
	spec, nodes := specs[at], uint32(len(told.Nodes))
	region, barred := p.place(spec)
	if barred != (verdict{}) {
		return c, false
	}
	plain, rows := spec.PerNode(nodes), make([]int, 0, nodes)
	need := plain
	for _, name := range told.Nodes {
		row, known := p.rows[name]
		if !known || !p.nodes[row].Schedulable() || !p.regions.has(region, int(row)) {
			return c, false
		}
		need.CPUs = max(need.CPUs, spec.On().Layout.On(p.nodes[row], plain).CPUs)
		rows = append(rows, int(row))
	}
	if slices.ContainsFunc(rows, func(row int) bool { return !need.FitsIn(p.nodes[row].Capacity) }) {
		return c, false
	}
	c, _ = p.limitedCandidate(chosen.job.Spec, spec, shape{nodes: nodes, need: need, set: p.shapes.addRows(rows), size: nodes}, region)
	c.job = chosen.job
	return c, c.count > 0
}

// disappointed notes which jobs were shown other nodes than they were promised, and got nothing better by the plan.
func (s *Scheduler) disappointed() bool {
	found := false
	for row := range s.picture.jobs {
		c := s.picture.jobs[row]
		if c.instead == nil || s.ledger.started[row] > 0 || slices.ContainsFunc(s.ledger.expected, func(e core.ExpectedStart) bool {
			return e.Job == c.job.ID && !e.At.IsZero() && !e.At.After(c.instead.At)
		}) {
			continue
		}
		if s.picture.promises.tried == nil {
			s.picture.promises.tried = map[core.JobID]time.Time{}
		}
		s.picture.promises.tried[c.job.ID] = s.picture.now
		found = true
	}
	return found
}

// promisedBy returns what a policy has told, or what others have if it decides for the first time.
func (s *Scheduler) promisedBy(policy Policy) []core.ExpectedStart {
	if told, asked := s.told[policy]; asked {
		return told
	}
	return s.last
}

// resume takes over what an earlier leader has promised.
func (s *Scheduler) resume(view *state.View) {
	s.resumed, s.last, s.sent = true, nil, nil
	clear(s.told)
	for promise := range view.Promises() {
		if nodes, err := core.ExpandHosts(promise.Nodes); err == nil {
			s.last = append(s.last, core.ExpectedStart{Job: promise.Job, At: promise.At, Nodes: nodes, Partition: promise.Partition})
		}
	}
	priorities := view.Priorities(s.clock())
	slices.SortStableFunc(s.last, func(a, b core.ExpectedStart) int { // in the order of the queue, as a plan has them
		first, second := view.Job(a.Job), view.Job(b.Job)
		if first == nil || second == nil {
			return 0
		}
		return cmp.Compare(priorities.Of(second), priorities.Of(first))
	})
}

// remember writes what has changed of the promises, so that the next leader can keep them.
func (s *Scheduler) remember(ctx context.Context, view *state.View, out *Outcome) error {
	known := map[core.JobID]core.Promise{}
	for promise := range view.Promises() {
		known[promise.Job] = promise
	}
	var changed []core.Promise
	current := make(map[core.JobID]bool, len(s.last))
	for _, start := range s.last {
		if start.At.IsZero() || current[start.Job] {
			continue
		}
		current[start.Job] = true
		promise := core.Promise{Job: start.Job, At: start.At, Nodes: core.FoldHosts(start.Nodes), Partition: start.Partition}
		if known[start.Job] != promise {
			changed = append(changed, promise)
		}
	}
	for promise := range view.Promises() {
		if !current[promise.Job] {
			changed = append(changed, core.Promise{Job: promise.Job}) // it is not waiting any more, or for something else
		}
	}
	if slices.Equal(changed, s.sent) { // and nothing came of it: there are controllers that know of no promises
		return nil
	}
	s.sent, s.written = changed, s.clock()
	for some := range slices.Chunk(changed, entryPromises) {
		if err := s.propose(ctx, core.Plan{Policy: out.Policy, Cycle: out.Cycle, Promises: some}, out); err != nil {
			return err
		}
	}
	return nil
}

func sameStart(a, b core.ExpectedStart) bool {
	return a.Job == b.Job && a.At.Equal(b.At) && a.Partition == b.Partition && slices.Equal(a.Nodes, b.Nodes)
}
