package cluster

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// modesByPrecedence decides how a heterogeneous job is preempted: by the first mode that any component has.
var modesByPrecedence = []string{"", core.PreemptSuspend, core.PreemptRequeue, core.PreemptCancel}

// AsVictim returns the level by which a running job is preempted, and when it has had its minimum run time. A
// heterogeneous job makes way only if all its running components would. find returns a record by ID.
func (c *Classes) AsVictim(rules *Rules, job *core.Job, find func(core.JobID) *core.Job) (level Level, exempt time.Time) {
	if job.HetLeader() == 0 {
		class := c.Of(rules, job.Spec)
		return class.Level, class.ExemptUntil(job)
	}
	var levels []Level
	for id := range job.Components() {
		component := find(id)
		if id != job.ID && !component.State.Allocated() {
			continue
		}
		class := c.Of(rules, component.Spec)
		if !slices.Contains(levels, class.Level) {
			levels = append(levels, class.Level)
		}
		if until := class.ExemptUntil(component); until.After(exempt) {
			exempt = until
		}
	}
	slices.SortStableFunc(levels, func(a, b Level) int {
		return slices.Index(modesByPrecedence, b.Preempt) - slices.Index(modesByPrecedence, a.Preempt)
	})
	for i := range levels[1:] {
		levels[i+1].Also = c.shared(levels[i])
	}
	return levels[len(levels)-1], exempt
}

// shared returns one pointer for equal levels, so that levels which refer to them compare equal too.
func (c *Classes) shared(level Level) *Level {
	if c.levels == nil {
		c.levels = map[Level]*Level{}
	}
	if c.levels[level] == nil {
		c.levels[level] = &level
	}
	return c.levels[level]
}

// ComponentSum adds up what the components of one job ask for. The zero value is ready to use.
type ComponentSum struct {
	taken    map[Count]uint64
	licenses core.Gres
}

// Add adds an admitted component of a class. It returns a Denied error if the sum exceeds a limit even while no other
// job runs. A component that would wait for its limits, or has several partitions, counts only its licenses.
func (s *ComponentSum) Add(c *Class, job *core.JobSpec) error {
	s.licenses = s.licenses.Plus(job.On().Licenses)
	if v := c.unlicensed(&Demand{Licenses: s.licenses}); v != (Verdict{}) {
		return v.Error(core.Denied)
	}
	if job.On().Partitions != "" || c.waits {
		return nil
	}
	if s.taken == nil {
		s.taken = map[Count]uint64{}
	}
	demand := c.Asked(job, job.Nodes)
	for i := range c.held {
		limit := &c.held[i]
		if sum := s.taken[limit.Count] + limit.amount(&demand); sum > limit.Most && (limit.Measure != Jobs || !c.waitsForJobs) {
			return Why(limit.Reason, "components_over_limit", limit.Shown(sum), limit.Count.String(), limit.Shown(limit.Most)).Error(core.Denied)
		}
	}
	for i := range c.held { // several limits may share a count
		if !slices.ContainsFunc(c.held[:i], func(l Limit) bool { return l.Count == c.held[i].Count }) {
			s.taken[c.held[i].Count] += c.held[i].amount(&demand)
		}
	}
	return nil
}
