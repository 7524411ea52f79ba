package db

import (
	"cmp"
	"encoding/binary"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Attempt is how one start of a job went that was queued again: the job's own record
// begins again, and this one waits for the history to have it.
type Attempt struct{ core.Job }

// attemptTable is the attempts as they ended: by index, job and attempt.
type attemptTable = Tree[Triple, Attempt]

func newAttemptTable() attemptTable { return newTree[Triple, Attempt](Triple.less) }

// AttemptKey is the key of a record in Tables.Attempts.
func AttemptKey(j *core.Job) Triple { return Triple{j.ModifyIndex, uint64(j.ID), uint64(j.Attempt)} }

// Bytes returns the key as a text that sorts as the key does.
func (a Triple) Bytes() string {
	key := binary.BigEndian.AppendUint64(nil, a.Major)
	key = binary.BigEndian.AppendUint64(key, a.Middle)
	return string(binary.BigEndian.AppendUint64(key, a.Minor))
}

// PutAttempt writes the record of an ended attempt.
func (tx *Tx) PutAttempt(ended *Attempt) {
	tx.Rehash(OrNil(tx.Tables.Attempts.Set(AttemptKey(&ended.Job), ended)), ended)
}

// The values of Job.RequeuedBy that name no user.
const (
	RequeuedByController = "controller"
	RequeuedByAgent      = "agent"
	RequeuedByJobPrefix  = "job "
)

// RequeuedOnRequest reports whether a user or the job itself asked for its requeue.
func RequeuedOnRequest(job *core.Job) bool {
	by := job.RequeuedBy
	return by != "" && by != RequeuedByController && by != RequeuedByAgent &&
		!strings.HasPrefix(by, RequeuedByJobPrefix) && !strings.HasPrefix(by, core.PluginUserPrefix)
}

// MayHaveResult reports whether a late result can replace the end of an attempt.
func MayHaveResult(ended *core.Job) bool {
	return ended.State == core.JobNodeFail && len(ended.Placements) > 0 && !ended.Interactive &&
		ended.CancelledBy == "" && !RequeuedOnRequest(ended) && !ended.Failed().Blamed
}

// FindAttempt returns the newest record of an earlier attempt, or nil.
func (t Tables) FindAttempt(id core.JobID, number uint32) *core.Job {
	for ended := range Reversed(t.Attempts) {
		if ended.ID == id && ended.Attempt == number && !ended.StartedAt.IsZero() {
			return &ended.Job
		}
	}
	return nil
}

// ChargedRecordOf is RecordOf, except that the event of a run never gets the record of a job that was cancelled while it
// waited after that run.
func (t Tables) ChargedRecordOf(index uint64, event *core.AutomationEvent) *core.Job {
	job := t.RecordOf(index, event)
	ofRun := event.Kind == core.EventRequeued || event.RunSeconds > 0 || !event.Split && job != nil && job.ModifyIndex > index
	if job != nil && job.StartedAt.IsZero() && ofRun {
		return cmp.Or(t.FindAttempt(event.Job, event.Attempt), job)
	}
	return job
}

// RecordOf returns the ended attempt that an event of the entry with this index is about, or nil.
func (t Tables) RecordOf(index uint64, event *core.AutomationEvent) *core.Job {
	job := t.Jobs.ByID.Get(event.Job)
	if job != nil && (!job.State.Terminal() || job.Attempt != event.Attempt) {
		job = nil
	}
	// A job that was cancelled while it waited after a requeue has two records with one attempt number.
	if job != nil && event.Kind == core.EventEnded && job.ModifyIndex == index {
		return job
	}
	if ended := t.Attempts.Get(Triple{index, uint64(event.Job), uint64(event.Attempt)}); ended != nil {
		return &ended.Job
	}
	if job != nil {
		return job
	}
	return t.FindAttempt(event.Job, event.Attempt) // a later entry has changed it
}

// Seconds rounds down, and returns 0 for a negative duration.
func Seconds(d time.Duration) uint64 { return uint64(max(d, 0) / time.Second) }

// HighestAttempt returns the highest attempt number of any job.
func (t Tables) HighestAttempt() (highest uint32) {
	for job := range Records(t.Jobs.ByID) {
		highest = max(highest, job.Attempt)
	}
	return highest
}
