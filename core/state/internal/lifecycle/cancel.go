package lifecycle

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Cancel ends one record: at once what is pending, which for an array means all that has
// not started, as one record that keeps listing it; what runs, when its agent reports
// the end. A record that has its result stays as it is, unless it was to be queued again.
func (j *Jobs) Cancel(job *core.Job, by string) bool {
	if j.Has(feature.Ends) && job.Spec.On().HetOffset > 0 && Requeuing(job, j.Level, j.Job) {
		j.Cancel(j.Job(job.HetLeader()), by) // as for a pending job: the requeue would start the component again
	}
	switch {
	case job.State == core.JobPending:
		job = j.EditJob(job.ID)
		job.CancelledBy = by
		j.EndAttempt(job, Decided(core.JobCancelled, core.ReasonNone, core.Message{}))
	case job.State == core.JobRunning, job.State == core.JobSuspended:
		job = j.EditJob(job.ID)
		j.Transition(job, core.JobCompleting)
		job.CancelledBy = by
	case job.EndHeld(): // it has exited, and keeps its result
		j.CloseEnd(job.ID)
	case job.State == core.JobCompleting && (job.RequeuedBy != "" || j.Has(feature.Ends) && job.Result == 0 && job.CancelledBy == ""):
		job = j.EditJob(job.ID)
		job.CancelledBy, job.RequeuedBy = by, ""
	default:
		return false
	}
	return true
}

// CancelUnsatisfiable ends a staged record whose dependencies can never be met.
func (j *Jobs) CancelUnsatisfiable(job *core.Job, reason core.Reason, why core.Message) {
	j.EndAttempt(job, Decided(core.JobCancelled, reason, why))
}

// Expire removes a pending job that can no longer be over by its deadline, and stops one whose grace time is over.
func (j *Jobs) Expire(id core.JobID) {
	job := j.Job(id)
	if job != nil && job.InGrace() && !j.At.Before(job.Paused().Grace.Until) {
		j.StopVictim(j.EditJob(id))
	}
	if job == nil || job.State != core.JobPending {
		return
	}
	if latest, limited := job.Latest(); !limited || !j.At.After(latest) {
		return
	}
	why := core.NewMessage("deadline_passed", job.Spec.On().End.UTC().Format(time.RFC3339))
	j.EndAttempt(j.EditJob(id), Decided(core.JobDeadline, core.ReasonDeadline, why))
}

// BeginGrace lets a staged victim run on for its grace time, and reports whether it has one.
func (j *Jobs) BeginGrace(victim *core.Job) bool {
	spec := victim.Spec
	if leader := victim.HetLeader(); leader != 0 {
		spec = j.Job(leader).Spec
	}
	grace := j.Rules.GraceTime(spec)
	if grace == 0 || victim.State != core.JobRunning {
		return false
	}
	pause := victim.Paused()
	pause.Grace = core.Grace{Since: j.At, Until: j.At.Add(grace)}
	victim.SetPause(pause)
	return true
}

// StopVictim has a staged record that was preempted ended, and requeued if that is its fate.
func (j *Jobs) StopVictim(victim *core.Job) {
	fate := j.PreemptMode(victim)
	j.Transition(victim, core.JobCompleting)
	if fate == core.PreemptRequeue {
		victim.RequeuedBy = db.RequeuedByJobPrefix + victim.Paused().PreemptedBy.String()
	}
}

// PreemptMode is what becomes of a preempted job.
func (j *Jobs) PreemptMode(job *core.Job) string {
	level, _ := j.Classes.AsVictim(j.Rules, job, j.Job)
	fate := level.Preempt
	if fate == core.PreemptRequeue && job.Spec.NoRequeue {
		return core.PreemptCancel
	}
	return fate
}

// noteFreed records the exit of a preempted job in its preemptor.
func (j *Jobs) noteFreed(victim *core.Job) {
	id := victim.Paused().PreemptedBy
	if !j.Has(feature.OrderedPreemption) || id == 0 || victim.State != core.JobCompleting {
		return
	}
	if job := j.Job(id); job != nil && job.State == core.JobPending {
		pause := job.Paused()
		pause.Freed = j.At
		j.EditJob(id).SetPause(pause)
	}
}
