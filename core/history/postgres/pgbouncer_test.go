package postgres

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestArchiveWorksThroughPgBouncer(t *testing.T) {
	testenv.Slow(t)
	dsn, r := postgrestest.New(t).PgBouncer(), newReplica(t)
	for start := 1; start <= 2; start++ { // the second is a restarted controller
		a, err := Open(Config{DSN: dsn, Cluster: "prod", Logger: hclog.NewNullLogger()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(a.Close)
		func() {
			defer lead(a, r)()
			endJobs(t, 10, r)
			wantJobs(t, a, 10*start)
		}()
		checkFilters(t, a, r)
		if _, _, err := a.Steps(t.Context(), []core.JobID{1}, core.StepKey{}, 10); err != nil {
			t.Error(err)
		}
	}
}
