package eligible

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// ExpireGrace adds a preempted job to Expired if its grace time is over. It returns when to look at the job again.
func (q *Queue) ExpireGrace(job *core.Job) time.Time {
	if until := job.Paused().Grace.Until; until.After(q.Now) {
		return until
	}
	q.Expired = append(q.Expired, job.ID)
	return q.Now.Add(time.Second) // in case the plan is lost
}
