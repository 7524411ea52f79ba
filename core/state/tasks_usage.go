package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// usageKept is how long after an attempt that was queued again its usage is still added to.
const usageKept = 10 * time.Minute

// reportUsage adds what tasks used on nodes where no script runs. That is known when all is over there, which mostly is
// after the job's own end. It may be told again.
func (e *entry) reportUsage(c core.ReportUsage) {
	for _, on := range c.Nodes {
		job := e.job(on.Job)
		switch {
		case job == nil:
		case job.Attempt == on.Attempt && placeOf(job, on.Node) > 0:
			addUsage(e.editJob(on.Job), on)
		default:
			e.addToAttempt(on)
		}
	}
	for _, on := range c.Cleared {
		e.releaseEarly(on)
	}
}

// placeOf counts a job's nodes from 0, where its script runs; -1: it has no such node.
func placeOf(job *core.Job, node string) int {
	return slices.IndexFunc(job.Placements, func(p core.Placement) bool { return p.Node == node })
}

// addUsage gives a staged record what was used on one of its nodes, in the place of what was told before.
func addUsage(job *core.Job, on core.NodeUsage) {
	job.Placements = slices.Clone(job.Placements) // the last view has the old ones
	there := &job.Placements[placeOf(job, on.Node)]
	job.Usage.CPUTime += on.Usage.CPUTime - there.Usage.CPUTime
	job.Usage.MaxRSS = max(job.Usage.MaxRSS, on.Usage.MaxRSS)
	there.Usage, there.SystemTime, there.GPU = on.Usage, on.SystemTime, on.GPU
}

// usageWith adds to what a job used where its script ran what is known of its other nodes.
func usageWith(first core.Usage, others []core.Placement) core.Usage {
	for _, other := range others {
		first.CPUTime += other.Usage.CPUTime
		first.MaxRSS = max(first.MaxRSS, other.Usage.MaxRSS)
	}
	return first
}

// addToAttempt is addUsage for an attempt whose job was queued again.
func (e *entry) addToAttempt(on core.NodeUsage) {
	var found *attempt
	for ended := range reversed(e.tables.attempts) {
		if ended.ID == on.Job && ended.Attempt == on.Attempt {
			found = ended
		}
		if found != nil || !ended.EndedAt.Add(usageKept).After(e.at) {
			break
		}
	}
	if found == nil || placeOf(&found.Job, on.Node) <= 0 {
		return
	}
	changed := *found
	changed.ModifyIndex = e.index
	addUsage(&changed.Job, on)
	e.tables.attempts.remove(attemptKey(&found.Job))
	e.tables.attempts.set(attemptKey(&changed.Job), &changed)
	e.wrote(found, &changed)
}
