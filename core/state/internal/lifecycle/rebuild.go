package lifecycle

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// After a rebuild, a saved job may have finished on a node that has not reconnected yet. So the saved jobs do not start
// until each node has registered, which follows its results, or is down.

const (
	maxRebuildWait = 5 * time.Minute
	maxReleased    = 100_000 // below feature.Backlog; the other jobs wait until the time is over

	// reconnectTime lets the nodes report that the backup lacks, or has as powered down. Only the jobs that must not start
	// twice wait for those.
	reconnectTime = 20 * time.Second
)

// LastSavedAt returns until when a saved attempt is known to have run.
func (j *Jobs) LastSavedAt(job *core.Job) time.Time {
	return j.Rebuild.LastSavedAt(j.Node(job.BatchHost()))
}

// lostWithCluster reports whether an end is a node failure that nothing dates, on a node that this cluster has never heard.
func (j *Jobs) lostWithCluster(job *core.Job, end Ending) bool {
	undated := end.source == byInference || (end.source == byReport && end.State == core.JobNodeFail && end.Ran == 0)
	return undated && j.Rebuild.ClusterID != "" && job.State.Allocated() && j.Rebuild.Unheard(j.Node(job.BatchHost()))
}

// lostInOutage reports whether an end is the node failure of a saved attempt, and comes while the nodes return. Whatever
// time it has is that of a node's boot or of the rebuild, so it would bill the outage.
func (j *Jobs) lostInOutage(job *core.Job, end Ending) bool {
	isSaved := job.State.Allocated() && !job.StartedAt.After(j.Rebuild.SavedAt)
	if j.Rebuild.At.IsZero() || !isSaved || job.Result != 0 || end.source == byDecision || end.State == core.JobCompleted {
		return false
	}
	isNodeFailure := end.source == byInference || end.State == core.JobNodeFail || StoppedByNodeFailure(job)
	return isNodeFailure && (j.At.Sub(j.Rebuild.At) <= maxRebuildWait || j.Rebuild.Unheard(j.Node(job.Failed().Node)))
}

// followsLossInOutage reports whether a job is a saved component whose leader has failed as of the save.
func (j *Jobs) followsLossInOutage(job *core.Job) bool {
	isSaved := job.State.Allocated() && !job.StartedAt.After(j.Rebuild.SavedAt)
	if !isSaved || job.Spec.On().HetOffset == 0 || !j.Has(feature.RebuildRecords) {
		return false
	}
	leader := j.Job(job.HetLeader())
	if leader.State == core.JobPending {
		leader = j.Tables.FindAttempt(leader.ID, leader.Attempt)
	}
	if leader == nil || leader.State != core.JobNodeFail {
		return false
	}
	_, isAsOfSave := j.Rebuild.FromSaveAt(leader.EndedAt)
	return isAsOfSave
}

// AwaitNodes delays the pending jobs of a rebuilt cluster, unless no node is to be waited for.
func (j *Jobs) AwaitNodes() {
	j.Flush()
	if !j.awaitsNode() && !j.Has(feature.RebuildRecords) {
		return
	}
	j.Rebuild.WaitUntil = j.At.Add(maxRebuildWait)
	for _, pending := range slices.Collect(j.Tables.Jobs.In(db.PhasePending)) {
		job := j.EditJob(pending.ID)
		pause := job.Paused()
		pause.Backoff.Until = j.Rebuild.WaitUntil
		job.SetPause(pause)
		j.Dependencies.SetPendingReason(job)
	}
	if j.Has(feature.RebuildRecords) { // staged jobs are missing from the count that the restore reports
		j.Flush()
	}
}

// EndWaitForNodes ends that delay once it has no cause. Nothing is staged when it is called.
func (j *Jobs) EndWaitForNodes() {
	until := j.Rebuild.WaitUntil
	if until.IsZero() || (until.After(j.At) && j.awaitsNode()) {
		return
	}
	j.Rebuild.WaitUntil = time.Time{}
	if j.Has(feature.Backlog) {
		j.Schedule(db.Task{Kind: db.ReleaseQueue, Key: uint64(db.UnixNano(until))})
		return
	}
	pending := slices.Collect(j.Tables.Jobs.In(db.PhasePending))
	for _, waiting := range pending[:min(len(pending), maxReleased)] {
		j.endWait(waiting, until)
	}
	j.Flush()
}

// ReleaseNext is one step of db.ReleaseQueue. It returns false if no job is left.
func (j *Jobs) ReleaseNext(task *db.Task) bool {
	job := j.NextPending(task)
	if job != nil {
		j.endWait(job, db.FromUnixNano(int64(task.Key)))
	}
	return job != nil
}

// endWait ends the delay of a pending job, if that was to last until a time.
func (j *Jobs) endWait(job *core.Job, until time.Time) {
	if !job.Paused().Backoff.Until.Equal(until) {
		return
	}
	job = j.EditJob(job.ID)
	EndBackoff(job)
	reconnected := until.Add(reconnectTime - maxRebuildWait)
	if job.Spec.NoRequeue && reconnected.After(j.At) && j.Has(feature.RebuildRecords) {
		pause := job.Paused()
		pause.Backoff.Until = reconnected
		job.SetPause(pause)
	}
	j.Dependencies.SetPendingReason(job)
}

func (j *Jobs) awaitsNode() bool {
	for node := range db.Records(j.Tables.Nodes.ByName) {
		if j.Rebuild.Unheard(node) && !node.Down && !node.SetDown && !node.Power.Asleep() {
			return true
		}
	}
	return false
}
