package postgres

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
)

func TestRowsThatTheDatabaseHasLostAreCopiedAgain(t *testing.T) {
	t.Parallel()
	a, r := open(t, postgrestest.New(t)), newReplica(t)
	defer lead(a, r)()
	endJobs(t, 1, r)
	wantJobs(t, a, 1)
	saved, err := a.Mark(t.Context(), "c0ffee")
	endJobs(t, 2, r)
	wantJobs(t, a, 3)
	if err == nil {
		const restore = "WITH lost AS (DELETE FROM rowel_jobs WHERE job > 1) UPDATE rowel_marks SET mark = $1"
		_, err = a.pool.Exec(t.Context(), restore, []byte(saved))
	}
	if err != nil {
		t.Fatal(err)
	}
	endJobs(t, 1, r)
	wantJobs(t, a, 4)
}

func TestPresumedEndReplacesNoBetterRow(t *testing.T) {
	t.Parallel()
	a := open(t, postgrestest.New(t))
	r := newReplica(t)
	defer lead(a, r)() // it creates the tables
	endJobs(t, 1, r)
	wantJobs(t, a, 1)
	type end struct {
		state   core.JobState
		seconds int64
	}
	for id, c := range []struct{ first, second, want end }{
		{first: end{core.JobCompleted, 9}, second: end{core.JobNodeFail, 5}, want: end{core.JobCompleted, 9}},
		{first: end{core.JobFailed, 5}, second: end{core.JobNodeFail, 9}, want: end{core.JobFailed, 5}},
		{first: end{core.JobNodeFail, 9}, second: end{core.JobNodeFail, 5}, want: end{core.JobNodeFail, 9}},
		{first: end{core.JobNodeFail, 9}, second: end{core.JobCompleted, 5}, want: end{core.JobCompleted, 5}},
	} {
		job := &core.Job{ID: core.JobID(id + 2), Spec: &core.JobSpec{Name: "job"}, Attempt: 1, SubmittedAt: time.Unix(1, 0), StartedAt: time.Unix(2, 0)}
		for _, e := range []end{c.first, c.second} {
			job.State, job.EndedAt = e.state, time.Unix(e.seconds, 0)
			if err := a.write(t.Context(), "c0ffee", []*core.Job{job}, nil, history.Mark("1")); err != nil {
				t.Fatal(err)
			}
		}
		rows, _, err := a.Query(t.Context(), history.Filter{IDs: []core.JobID{job.ID}})
		if err != nil || len(rows) != 1 || (end{rows[0].State, rows[0].EndedAt.Unix()}) != c.want {
			t.Errorf("%v, then %v: got %+v, %v", c.first, c.second, rows, err)
		}
	}
}
