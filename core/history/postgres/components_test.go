package postgres

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestFirstComponentMigratesAndLeadersFindAllTheirs(t *testing.T) {
	testenv.Slow(t)
	a, ctx := open(t, postgrestest.New(t)), t.Context()
	ended := func(id core.JobID, second int64, offset, size uint32) *core.Job {
		at := time.Unix(1_800_000_000+second, 0)
		spec := &core.JobSpec{Name: "job", User: "ada", Terms: &core.Terms{HetOffset: offset, HetSize: size}}
		return &core.Job{ID: id, Spec: spec, State: core.JobCancelled, SubmittedAt: at, EndedAt: at}
	}
	store := func(version int, jobs ...*core.Job) {
		t.Helper()
		if err := a.write(ctx, "c0ffee", jobs, nil, history.Mark("1")); err != nil {
			t.Fatal(err)
		}
		var got int
		if err := a.pool.QueryRow(ctx, "SELECT max(version) FROM rowel_schema").Scan(&got); got != version {
			t.Errorf("the schema has version %d (%v), want %d", got, err, version)
		}
	}
	want := func(id core.JobID, names ...string) {
		t.Helper()
		jobs, _, err := a.Query(ctx, history.Filter{IDs: []core.JobID{id}})
		var got []string
		for _, job := range jobs {
			got = append(got, job.DisplayID())
		}
		if err != nil || !slices.Equal(got, names) {
			t.Errorf("job %d has the records %q (%v), want %q", id, got, err, names)
		}
	}
	stop := lead(a, newReplica(t))
	wantJobs(t, a, 0) // the database has started
	stop()
	if err := a.migrate(ctx, stepsVersion); err != nil {
		t.Fatal(err)
	}
	store(stepsVersion, ended(2, 0, 0, 0)) // of an earlier cluster with this name
	want(2, "2")
	for range 2 { // a new leader may write rows again
		store(componentsVersion, ended(1, 1, 0, 3), ended(2, 1, 1, 3), ended(3, 1, 2, 3), ended(4, 1, 0, 0))
	}
	want(1, "1+2", "1+1", "1+0")
	want(2, "1+1", "2")
	want(4, "4")
	var joined int
	const query = "SELECT count(*) FROM rowel_jobs JOIN rowel_components USING (cluster, job, submitted_at) WHERE het_job + het_offset = job"
	if err := a.pool.QueryRow(ctx, query).Scan(&joined); joined != 3 {
		t.Errorf("the join has %d rows: %v", joined, err)
	}
}
