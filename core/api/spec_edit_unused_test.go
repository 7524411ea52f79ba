package api

import (
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// srun returns while its job's epilog runs, and a script may delete the reservation next.
func TestReservationIsUnusedOnceItsJobsHaveExited(t *testing.T) {
	jobs := core.JobSelection{Refs: []core.JobRef{{ID: 1}}}
	for name, c := range map[string]struct {
		then core.Command
		code core.Code
	}{
		"running":         {core.ReportJobs{}, "reservation_in_use"},
		"being requeued":  {core.RequeueJobs{JobSelection: jobs, By: "root"}, "reservation_in_use"},
		"in its epilog":   {core.ReportJobs{Reports: []core.JobReport{{Job: 1, Attempt: 1, State: core.JobCompleted, Completing: true}}}, ""},
		"being cancelled": {core.CancelJobs{JobSelection: jobs, By: "root"}, ""},
	} {
		r, job, now := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, true), sleepJob(0), time.Now().Truncate(time.Second)
		reserved := core.ClusterSpec{Reservations: []core.Reservation{
			{Name: "kernel", Nodes: "n1", Users: []string{job.Spec.User}, Start: now, End: now.Add(time.Hour)},
		}}
		r.respecify(func(s *core.ClusterSpec) { s.Reservations = reserved.Reservations })
		job.Spec.TimeLimit, job.Spec.Terms = time.Minute, &core.Terms{Reservation: "kernel"}
		r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{job}})
		r.start(1)
		r.must(c.then)
		if got := core.CodeOf(checkUnused(r.store.View(), &reserved, &core.ClusterSpec{})); got != c.code {
			t.Errorf("%s: got %q, want %q", name, got, c.code)
		}
	}
}
