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
