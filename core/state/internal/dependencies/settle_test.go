package dependencies

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

type canceller struct{}

func (canceller) CancelUnsatisfiable(job *core.Job, _ core.Reason, _ core.Message) {
	job.State = core.JobCancelled
}

func TestStateOfAJobDecidesEachKindOfDependency(t *testing.T) {
	states := []core.JobState{core.JobPending, core.JobRunning, core.JobCompleted, core.JobFailed}
	for kind, outcomes := range map[string][]outcome{
		core.After:      {open, met, met, met},
		core.AfterAny:   {open, open, met, met},
		core.AfterOK:    {open, open, met, never},
		core.AfterNotOK: {open, open, never, met},
	} {
		for i, state := range states {
			r := Resolver{Tx: dbtest.Begin(), Jobs: canceller{}}
			on, job := dbtest.AddJob(r.Tx, state), dbtest.AddJob(r.Tx, core.JobPending)
			on.Attempt = uint32(min(i, 1))
			job.Spec.Terms = &core.Terms{EndIfInvalid: true, Dependencies: []core.Dependency{{Kind: kind, On: core.JobRef{ID: on.ID}}}}
			job.Awaits, r.ToReview = r.Initial(job.Spec), []core.JobID{job.ID}
			r.Flush()
			r.Settle()
			job = r.Job(job.ID)
			dbtest.Want(t, fmt.Sprintf("%s on a %s job, met and cancelled", kind, state),
				[]bool{job.Awaits == nil, job.State == core.JobCancelled}, []bool{outcomes[i] == met, outcomes[i] == never})
		}
	}
}
