package scheduler

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// rule is what can keep a node from a job. Nodes are counted at the first that they do not
// pass, in this order.
type rule int

const (
	byPartition rule = iota
	byTerms
	byReservation
	bySize
	byService
	byJobs // others hold what it needs
	noRule
)

// toldExamples is how many nodes an explanation names for each rule.
const toldExamples = 3

// Explain says why a pending job waits, by the rules that decide. It looks at the newest
// state and at the last plan; any goroutine may call it. It costs a look at every node and
// at the whole queue once, a few milliseconds with a hundred thousand jobs.
func (s *Scheduler) Explain(job *core.Job) core.Explanation {
	var p picture
	e, _ := s.explain(&p, job)
	return e
}

// Foresee explains a job that is in no queue. It says when and where the job could start if every
// job that runs does so to its limit, and none that waits takes the room.
func (s *Scheduler) Foresee(job *core.Job) core.Explanation {
	var p picture
	e, c := s.explain(&p, job)
	if c.job != nil {
		e.Expected = p.outlook.first(&c, p.now, func(row int) bool { return p.shapes.has(c.set, uint32(row)) })
	}
	return e
}

func (s *Scheduler) explain(p *picture, job *core.Job) (core.Explanation, candidate) {
	view, now := s.view(), s.clock()
	p.hidden = s.absent.hiddenNodes()
	p.prepare(view, now)
	e := core.Explanation{Job: job, Total: uint32(len(p.nodes)), Reason: job.Reason, Message: job.Message}
	again := requeuedElements{of: view}
	c, barred := p.assess(job, &again)
	if barred != (verdict{}) {
		e.Reason, e.Message = barred.Reason, barred.Message
	}
	if class := p.gate.classes.Of(p.gate.rules, job.Spec); class.Partition != nil {
		ground, _ := p.gate.rules.Ground(job.Spec, now)
		at := p.regions.find(region{class.Partition, ground, askedBy(job.Spec.On())})
		if c.nodes == 0 {
			form := p.shape(job.Spec, at)
			c.nodes, c.need = form.nodes, form.need
		}
		e.Nodes, e.Need = c.nodes, c.need
		p.sift(&e, at)
	}
	priority := p.order.Of(job)
	for other := range view.Pending() {
		if !competes(other) || other.Spec.Partition != job.Spec.Partition {
			continue
		}
		if its := p.order.Of(other); its > priority || its == priority && other.ID < job.ID {
			e.Ahead += other.Startable()
		}
	}
	for _, expected := range s.Expected() {
		if expected.Job == job.ID {
			e.Expected = expected
		}
	}
	return e, c
}

// competes reports whether a pending job waits for room or its turn, and for nothing else.
func competes(job *core.Job) bool {
	return job.Reason == core.ReasonNone || job.Reason == core.ReasonPriority || job.Reason == core.ReasonResources
}

// sift counts the nodes that each rule keeps from a job.
func (p *picture) sift(e *core.Explanation, region uint32) {
	of, spec := p.regions.all[region], e.Job.Spec
	counts := make([]core.RuleCount, noRule)
	for row, node := range p.nodes {
		at := p.regions.rule(of, row)
		switch {
		case at != noRule:
		case !e.Need.FitsIn(node.Capacity):
			at = bySize
		case !node.Schedulable():
			at = byService
		case !e.Need.FitsIn(p.free[row]), needsIdleNodes(spec) && node.Jobs > 0:
			at = byJobs
		default:
			e.Free++
			continue
		}
		counts[at].Nodes++
		if len(counts[at].Examples) < toldExamples {
			counts[at].Examples = append(counts[at].Examples, node.Name)
		}
	}
	for at, text := range []string{
		byPartition:   "are not in partition " + spec.Partition,
		byTerms:       "are not among the nodes" + of.asked.String(),
		byReservation: "are reserved during the job's time limit",
		bySize:        "are too small for " + e.Need.String(),
		byService:     "are drained or down",
		byJobs:        "have too few free resources",
	} {
		counts[at].Rule = text
	}
	e.Rules = slices.DeleteFunc(counts, func(c core.RuleCount) bool { return c.Nodes == 0 })
}

// Expected returns when and where the last plans expect pending jobs to start. A policy says
// it of the first few.
func (s *Scheduler) Expected() []core.ExpectedStart {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.expected
}

func (s *Scheduler) expect(starts []core.ExpectedStart) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expected = starts
}
