package lifecycle

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// UsageKept is how long after an attempt that was queued again its usage is still added to.
const UsageKept = 10 * time.Minute

// ReportUsage adds what tasks used on nodes where no script runs. That is known when all is over there, which mostly is
// after the job's own end. It may be told again.
func (j *Jobs) ReportUsage(c core.ReportUsage) {
	j.byAttempt(c.Nodes, func(job *core.Job, reports []core.NodeUsage) {
		if job.Attempt == reports[0].Attempt {
			reports = editPlacements(job, 1, reports, func() *core.Job { return j.EditJob(job.ID) }, addUsage)
		}
		if len(reports) > 0 {
			j.addToAttempt(reports)
		}
	})
	j.byAttempt(c.Cleared, func(job *core.Job, reports []core.NodeUsage) {
		if job.Attempt == reports[0].Attempt && job.State == core.JobCompleting {
			editPlacements(job, 0, reports, func() *core.Job { return j.EditJob(job.ID) }, j.releaseEarly)
		}
	})
}

// byAttempt passes on each series of reports about one attempt of a known job.
func (j *Jobs) byAttempt(reports []core.NodeUsage, each func(*core.Job, []core.NodeUsage)) {
	first := 0
	for i, on := range reports {
		if i+1 == len(reports) || reports[i+1].Job != on.Job || reports[i+1].Attempt != on.Attempt {
			if job := j.Job(on.Job); job != nil {
				each(job, reports[first:i+1])
			}
			first = i + 1
		}
	}
}

// editPlacements applies the reports of a job's nodes from the place first on, and returns the other reports. If any
// applies, it calls stage for a record to change, and copies its placements once: the last view has the old ones.
func editPlacements(
	job *core.Job, first int, reports []core.NodeUsage, stage func() *core.Job, apply func(*core.Job, *core.Placement, core.NodeUsage),
) (others []core.NodeUsage) {
	places := make(map[string]int, len(job.Placements))
	for i, p := range slices.Backward(job.Placements) {
		places[p.Node] = i
	}
	var staged *core.Job
	for _, on := range reports {
		place, placed := places[on.Node]
		if !placed || place < first {
			others = append(others, on)
			continue
		}
		if staged == nil {
			staged = stage()
			staged.Placements = slices.Clone(staged.Placements)
		}
		apply(staged, &staged.Placements[place], on)
	}
	return others
}

// addUsage gives a staged record what was used on one of its nodes, in the place of what was told before.
func addUsage(job *core.Job, there *core.Placement, on core.NodeUsage) {
	job.Usage.CPUTime += on.Usage.CPUTime - there.Usage.CPUTime
	job.Usage.MaxRSS = max(job.Usage.MaxRSS, on.Usage.MaxRSS)
	there.Usage, there.SystemTime, there.GPU, there.Counters = on.Usage, on.SystemTime, on.GPU, on.Counters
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
func (j *Jobs) addToAttempt(reports []core.NodeUsage) {
	var found *db.Attempt
	for ended := range db.Reversed(j.Tables.Attempts) {
		if ended.ID == reports[0].Job && ended.Attempt == reports[0].Attempt {
			found = ended
		}
		if found != nil || !ended.EndedAt.Add(UsageKept).After(j.At) {
			break
		}
	}
	if found == nil {
		return
	}
	changed := *found
	changed.ModifyIndex = j.Index
	if len(editPlacements(&found.Job, 1, reports, func() *core.Job { return &changed.Job }, addUsage)) == len(reports) {
		return
	}
	j.Tables.Attempts.Remove(db.AttemptKey(&found.Job))
	j.Tables.Attempts.Set(db.AttemptKey(&changed.Job), &changed)
	j.Rehash(found, &changed)
}
