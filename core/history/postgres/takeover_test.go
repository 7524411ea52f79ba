package postgres

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestSuccessorWritesBesideNoPredecessorAndRefusesItAfterATakeOver(t *testing.T) {
	testenv.Slow(t)
	s, ctx := postgrestest.New(t), t.Context()
	old, successor, neighbour := open(t, s), open(t, s), open(t, s)
	successor.lineage = replacing{"never wrote", "old"}
	neighbour.cluster = "test"
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	wantGuard := func(what string, a *Archive, clusterID string, want error) {
		t.Helper()
		if err := explainRefusal((&guard{Archive: a, clusterID: clusterID}).check(ctx)); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", what, err, want)
		}
	}
	wantJobs(t, old, 0) // the server has started
	must(nil, old.migrate(ctx, jobsVersion))
	wantGuard("before the loss", old, "old", nil)
	wantGuard("another name", neighbour, "neighbour", nil)
	wantGuard("a drill", successor, "new", errPredecessorWrites)
	wantGuard("production beside a drill", old, "old", nil)

	must(old.pool.Exec(ctx, "UPDATE rowel_marks SET written_at = written_at - interval '1 hour'"))
	wantGuard("a drill while production pauses", successor, "new", errPredecessorWrites)

	must(old.pool.Exec(ctx, "DELETE FROM rowel_marks WHERE cluster_id = 'new'"))
	wantGuard("after the loss", successor, "new", nil)
	if len(successor.Warnings()) != 1 {
		t.Error("nothing asks for the take-over")
	}
	wantGuard("a lost controller returns", old, "old", nil)
	must(successor.TakeOver(ctx, "new")) // its reply may be lost, so a repetition has the same
	if refused, err := successor.TakeOver(ctx, "new"); refused != 2 || err != nil || successor.Warnings() != nil {
		t.Errorf("%d are refused, %v, %v", refused, err, successor.Warnings())
	}
	wantGuard("the successor", successor, "new", nil)
	wantGuard("the predecessor", old, "old", errTakenOver)
	wantGuard("an earlier one", old, "never wrote", errTakenOver)
	wantGuard("another name", neighbour, "neighbour", nil)
	if _, err := old.pool.Exec(ctx, moveMark, "old", "prod", []byte{1}); !errors.Is(explainRefusal(err), errTakenOver) {
		t.Errorf("the write of an earlier release: %v", err)
	}

	must(old.TakeOver(ctx, "old"))
	wantGuard("after the undo", old, "old", nil)
	wantGuard("after the undo", successor, "new", errPredecessorWrites)
	wantGuard("after the undo", neighbour, "new", errTakenOver)
}

func TestRefusedClusterAddsNoRowUntilItTakesTheDatabaseBack(t *testing.T) {
	testenv.Slow(t)
	s, r := postgrestest.New(t), newReplica(t)
	a := open(t, s)
	defer lead(a, r)()
	endJobs(t, 1, r)
	wantJobs(t, a, 1)
	if _, err := open(t, s).TakeOver(t.Context(), "new"); err != nil {
		t.Fatal(err)
	}
	endJobs(t, 1, r)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for a.Trouble() != errTakenOver.Error() && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	wantJobs(t, a, 1)
	if _, err := a.TakeOver(ctx, "c0ffee"); err != nil {
		t.Fatal(err)
	}
	wantJobs(t, a, 2)
}

// replacing is the Lineage of a cluster that has replaced these.
type replacing []string

func (r replacing) RecoveredFrom() []string { return r }
