package queue

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// WithdrawSubmission forgets an incomplete request, and withdraws its jobs.
func (q *Queue) WithdrawSubmission(key string) {
	request := q.Tables.Requests.Keys.Get(key)
	if request == nil || !request.Incomplete {
		return
	}
	q.Tables.Requests.Remove(request)
	q.Rehash(request, nil)
	q.WithdrawLater(request.IDs(), db.RequeuedByController)
}

// WithdrawLater is Withdraw for many jobs, as tasks.
func (q *Queue) WithdrawLater(ranges []core.IDRange, by string) {
	for _, ids := range ranges {
		q.Schedule(db.Task{Kind: db.WithdrawJobs, Job: ids.First, Key: uint64(ids.Last), NextJob: ids.First, Name: by})
	}
}

// WithdrawNext is one step of db.WithdrawJobs. It returns false if no job is left.
func (q *Queue) WithdrawNext(task *db.Task) bool {
	q.Spend(db.CheckCost)
	for element := range q.Tables.Jobs.OfArrayFrom(task.NextJob, task.NextKey) { // a user's update may have split the array
		task.NextKey = db.PlaceInArray(element) + 1
		q.Withdraw(element.ID, task.Name)
		return true
	}
	q.Withdraw(task.NextJob, task.Name)
	task.NextJob, task.NextKey = task.NextJob+1, 0
	return uint64(task.NextJob) <= task.Key
}

// Withdraw keeps a job from ever starting again. One that runs continues.
func (q *Queue) Withdraw(id core.JobID, by string) {
	job := q.Job(id)
	if job == nil {
		return
	}
	if !job.Spec.NoRequeue {
		job = q.EditJob(id)
		lifecycle.StopRecurring(job)
	}
	if job.State == core.JobPending || lifecycle.Requeuing(job, q.Level, q.Job) {
		q.Jobs.Cancel(job, by)
	}
}

// MayBeWithdrawn reports whether a job's request is incomplete, or a task is about to withdraw the job.
func MayBeWithdrawn(tasks db.Tasks, tables *db.Tables, job *core.Job) bool {
	for task := range tasks(db.WithdrawJobs) {
		if (core.IDRange{First: task.Job, Last: core.JobID(task.Key)}).Contains(job.PayloadID()) {
			return true
		}
	}
	return tables.Requests.IsIncomplete(job)
}
