package lifecycle

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// The state buffers finished steps on their way to the histories. Beyond the first two bounds it drops the oldest
// batches that the leader's history has; a controller that missed them fetches them from the others. Beyond the
// last two it refuses new steps, which then wait in their agents' spools.
const (
	KeptStepBatches = 1024
	KeptStepBytes   = 4 << 20
	maxStepBatches  = 8 * KeptStepBatches
	MaxStepBytes    = 8 * KeptStepBytes
)

// RecordSteps buffers finished steps, or refuses them as Exhausted.
func (j *Jobs) RecordSteps(c core.RecordSteps) error {
	if len(c.Steps) == 0 {
		return nil
	}
	kept := slices.Collect(db.Records(j.Tables.Steps))
	added := db.NewStepBatch(core.StepBatch{Index: j.Index, Steps: c.Steps}, 0, j.At)
	size := added.Size
	for _, batch := range kept {
		size += batch.Size
	}
	drop := 0
	for ; drop < len(kept) && (len(kept)-drop >= KeptStepBatches || size > KeptStepBytes); drop++ {
		if kept[drop].Index > min(c.HistoryIndex, j.Index-1) {
			break
		}
		size -= kept[drop].Size
	}
	if len(kept)-drop >= maxStepBatches || size > MaxStepBytes {
		return core.Refuse(core.Exhausted, "step_buffer_full", c.HistoryIndex)
	}
	if len(kept) > 0 {
		last := kept[len(kept)-1]
		added.Previous = last.Index
		if last.Index == j.Index { // a second command of the same entry
			added.Previous, added.Size = last.Previous, last.Size+added.Size
			added.Steps = slices.Concat(last.Steps, added.Steps)
		}
	}
	for _, batch := range kept[:drop] {
		j.Rehash(j.Tables.Steps.Remove(batch.Index), nil)
	}
	j.Rehash(db.OrNil(j.Tables.Steps.Set(j.Index, added)), added)
	return nil
}

// ForgetSteps drops the batches that were recorded earlier than at and are in the history.
func (j *Jobs) ForgetSteps(at time.Time, historyIndex uint64) {
	for _, batch := range slices.Collect(db.Records(j.Tables.Steps)) {
		if batch.Index > historyIndex || !batch.At.Before(at) {
			return
		}
		j.Rehash(j.Tables.Steps.Remove(batch.Index), nil)
	}
}

// UsageKept is how long after an attempt that was queued again its usage is still added to.
const UsageKept = 10 * time.Minute

// ReportUsage adds what tasks used on nodes where no script runs. That is known when all is over there, which mostly is
// after the job's own end. It may be told again.
func (j *Jobs) ReportUsage(c core.ReportUsage) {
	for _, on := range c.Nodes {
		job := j.Job(on.Job)
		switch {
		case job == nil:
		case job.Attempt == on.Attempt && db.PlaceOf(job, on.Node) > 0:
			addUsage(j.EditJob(on.Job), on)
		default:
			j.addToAttempt(on)
		}
	}
	for _, on := range c.Cleared {
		j.releaseEarly(on)
	}
}

// addUsage gives a staged record what was used on one of its nodes, in the place of what was told before.
func addUsage(job *core.Job, on core.NodeUsage) {
	job.Placements = slices.Clone(job.Placements) // the last view has the old ones
	there := &job.Placements[db.PlaceOf(job, on.Node)]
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
func (j *Jobs) addToAttempt(on core.NodeUsage) {
	var found *db.Attempt
	for ended := range db.Reversed(j.Tables.Attempts) {
		if ended.ID == on.Job && ended.Attempt == on.Attempt {
			found = ended
		}
		if found != nil || !ended.EndedAt.Add(UsageKept).After(j.At) {
			break
		}
	}
	if found == nil || db.PlaceOf(&found.Job, on.Node) <= 0 {
		return
	}
	changed := *found
	changed.ModifyIndex = j.Index
	addUsage(&changed.Job, on)
	j.Tables.Attempts.Remove(db.AttemptKey(&found.Job))
	j.Tables.Attempts.Set(db.AttemptKey(&changed.Job), &changed)
	j.Rehash(found, &changed)
}
