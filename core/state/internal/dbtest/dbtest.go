// Package dbtest gives the tests of one part of the state machine a transaction without the other parts.
package dbtest

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Begin returns the first entry of an empty state, at the newest feature level.
func Begin() *db.Tx {
	empty := db.EmptyState()
	tx := db.BeginInPlace(&empty, time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), new(db.Hasher), new(db.PayloadCodec))
	tx.EventObserver, tx.NodeObserver = noObserver{}, noObserver{}
	return tx
}

type noObserver struct{ db.EventObserver }

func (noObserver) Automated() bool              { return false }
func (noObserver) StartDueReboot(*core.Node)    {}
func (noObserver) RecordOutage(_, _ *core.Node) {}

// Spec returns a valid request for one CPU and one hour.
func Spec() *core.JobSpec {
	return &core.JobSpec{
		Name: "work", User: "ann", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: time.Hour, WorkDir: "/tmp",
	}
}

// AddJob stages a job with that request.
func AddJob(tx *db.Tx, state core.JobState) *core.Job {
	return tx.AddJob(core.Job{Spec: Spec(), State: state})
}

// Want compares two values.
func Want[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
