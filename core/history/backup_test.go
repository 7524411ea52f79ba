package history_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// restoreInto copies one history to another as a backup does, and returns how many records were new.
func restoreInto(t *testing.T, to, from *history.History, index uint64) (added int) {
	t.Helper()
	err := from.Export(index, func(batch *wire.ImportBatch) error {
		missing, _ := to.RestoreOwn(batch, true)
		own, err := to.RestoreOwn(batch, false)
		if err != nil || own != missing {
			t.Errorf("stored %d records (%v), and the dry run counted %d", own, err, missing)
		}
		imported, err := to.Import(batch)
		added += own + imported
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return added
}

func TestBackupHasTheHistoryUpToItsIndex(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	finished, running := c.run("ann", core.JobFailed), c.start(c.submit("ann", ""))
	c.recordSteps(finished, "of a finished job", 0, 2)
	c.recordSteps(running, "of a running job", 0, 1)
	index := c.View().Index()
	c.run("bob", core.JobCompleted)
	followTo(t, h, c)
	importJobs(t, h, 1, slurmJob(50, 10))

	restored := openNew(t)
	if added := restoreInto(t, restored, h, index); added != 5 {
		t.Errorf("added %d records, want a job, three steps and an imported job", added)
	}
	jobs := query(t, restored, history.Filter{})
	if !slices.Equal(ids(jobs), []core.JobID{finished, 50}) || len(steps(t, restored, finished, running, 50)) != 5 || scriptOf(t, restored, jobs[1]) == "" {
		t.Errorf("the history has the jobs %v and the steps %v", ids(jobs), steps(t, restored, finished, running, 50))
	}
	if added := restoreInto(t, restored, h, index); added != 0 {
		t.Errorf("a second restore added %d records", added)
	}
}

func TestRestoredRecordDisplacesAnotherClustersJobWithItsID(t *testing.T) {
	old, fresh, saved, h := newCluster(t), newCluster(t), openNew(t), openNew(t)
	old.run("ann", core.JobCompleted)
	fresh.forget() // so that its job has another time
	fresh.run("tester", core.JobCompleted)
	followTo(t, saved, old)
	followTo(t, h, fresh)
	restoreInto(t, h, saved, old.View().Index())
	if jobs := query(t, h, history.Filter{IDs: []core.JobID{1}}); len(jobs) != 2 {
		t.Errorf("the history has %d jobs with the ID 1, want both", len(jobs))
	}
}

func TestRestoreRefusesAnUnfinishedJob(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	id := c.submit("ann", "")
	pending := wire.FromJob(c.View().Job(id))
	if _, err := h.RestoreOwn(&wire.ImportBatch{Own: []*wire.ImportedJob{{Job: pending}}}, false); core.KindOf(err) != core.Invalid {
		t.Errorf("got %v, want Invalid", err)
	}
}

func TestIncompleteHistoryIsUnavailable(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := openNew(t).AwaitComplete(ctx, 1); core.KindOf(err) != core.Unavailable {
		t.Errorf("got %v, want Unavailable", err)
	}
}

func TestBackupFailsAtACorruptRecord(t *testing.T) {
	for _, bucket := range []string{"jobs", "steps"} {
		c, path := newCluster(t), filepath.Join(t.TempDir(), history.FileName)
		h := open(t, path)
		c.recordSteps(c.run("ann", core.JobCompleted), "step", 0, 1)
		followTo(t, h, c)
		closeFile(t, h)
		turnBit(t, path, bucket)
		h = open(t, path)
		err := h.Export(c.View().Index(), func(*wire.ImportBatch) error { return nil })
		var corrupt *history.CorruptError
		if !errors.As(err, &corrupt) || corrupt.Job != 1 {
			t.Errorf("%s: got %v, want an error that names job 1", bucket, err)
		}
		closeFile(t, h)
	}
}
