package postgres

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestStepsAreArchivedBeforeTheirJob(t *testing.T) {
	testenv.Slow(t)
	a, r := open(t, postgrestest.New(t)), newReplica(t)
	defer lead(a, r)()
	endJobs(t, 1, r)
	wantJobs(t, a, 1)
	var version int
	if err := a.pool.QueryRow(t.Context(), "SELECT max(version) FROM rowel_schema").Scan(&version); version != 1 {
		t.Errorf("without steps the schema has version %d (%v), which older controllers refuse", version, err)
	}
	if steps, _, err := a.Steps(t.Context(), []core.JobID{1}, core.StepKey{}, 10); err != nil || len(steps) != 0 {
		t.Errorf("without the table: %v, %v", steps, err)
	}

	const n = 2*batchRows + 1
	var command core.RecordSteps
	for id := range core.StepID(n) {
		command.Steps = append(command.Steps, core.Step{
			StepKey: core.StepKey{Job: 2, Attempt: 1, ID: id}, Name: "a\x00", State: core.JobCompleted,
		})
	}
	data, err := wire.EncodeCommand(command)
	if err == nil {
		_, err = r.Apply(r.View().Index()+1, time.Time{}, [][]byte{data})
	}
	if err != nil {
		t.Fatal(err)
	}
	endJobs(t, 1, r)
	wantJobs(t, a, 2)
	steps, more, err := a.Steps(t.Context(), []core.JobID{1, 2}, core.StepKey{Job: 2, Attempt: 1, ID: 1}, n-2)
	if err != nil || !more || len(steps) != n-2 || steps[0] != command.Steps[1] {
		t.Errorf("%d steps, more: %v, %v", len(steps), more, err)
	}
}
