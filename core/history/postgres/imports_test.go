package postgres

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/core/wire"
)

func TestImportedJobsAreCopiedOnce(t *testing.T) {
	a, r := open(t, postgrestest.New(t)), newReplica(t)
	stop := lead(a, r)
	endJobs(t, 1, r)
	wantJobs(t, a, 1) // the database is up, and has the first schema
	stop()
	end := time.Unix(1_700_000_000, 0)
	batch := &wire.ImportBatch{Id: make([]byte, 16)}
	for id := core.JobID(1); id <= 3; id++ {
		job := &core.Job{
			ID: id, Spec: &core.JobSpec{}, State: core.JobFailed, SubmittedAt: end.Add(-time.Duration(id) * time.Hour), EndedAt: end,
			Placed: &core.Placer{Imported: "\x00Flags=x"},
		}
		step := &core.Step{StepKey: core.StepKey{Job: id, ID: core.ExternStep}, JobSubmittedAt: job.SubmittedAt, State: job.State, Imported: "\x00a=b"}
		batch.Jobs = append(batch.Jobs, &wire.ImportedJob{Job: wire.FromJob(job), Steps: []*wire.StepRecord{wire.FromStep(step)}})
	}
	if _, err := r.Import(batch); err != nil {
		t.Fatal(err)
	}
	if has, err := a.HasBatch(t.Context(), "id", batch.GetId()); has || err != nil {
		t.Fatalf("the database already has the batch: %v, %v", has, err)
	}
	for _, want := range []bool{true, false} { // the second is a new leader
		if copied, err := newImportCopier(a, "id", r).copyNext(t.Context()); copied != want || err != nil {
			t.Fatalf("copied: %v, %v", copied, err)
		}
	}
	jobs, _, err := a.Query(t.Context(), history.Filter{From: history.Position{EndedAt: end, ID: 2}, SubmittedBefore: end.Add(-time.Hour)})
	if err != nil || len(jobs) != 1 || jobs[0].ID != 2 || jobs[0].Imported() == "" {
		t.Errorf("jobs: %+v, %v", jobs, err)
	}
	if steps, _, err := a.Steps(t.Context(), []core.JobID{1, 2, 3}, core.StepKey{}, 10); err != nil || len(steps) != 3 {
		t.Errorf("steps: %+v, %v", steps, err)
	}
}
