package history_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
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

func TestBackupHasEveryScriptInBatchesOfBoundedSize(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{StoreScripts: true, StoreEnvironments: true}}})
	scripts := map[*core.Job]string{}
	for i := range 5 {
		script := "#!/bin/sh\n" + strings.Repeat(fmt.Sprint("#", i, "\n"), 500_000)
		scripts[c.cancel(c.submitScript([]byte(script)))] = script + "A=b\n"
	}
	followTo(t, h, c)

	var sizes []int
	index := c.View().Index()
	err := h.Export(index, func(batch *wire.ImportBatch) error {
		sizes = append(sizes, len(batch.GetOwn()))
		return nil
	})
	if err != nil || !slices.Equal(sizes, []int{3, 2, 0}) {
		t.Errorf("the batches have %v jobs: %v", sizes, err)
	}
	restored := openNew(t)
	restoreInto(t, restored, h, index)
	for job, want := range scripts {
		if got := scriptOf(t, restored, job); got != want {
			t.Errorf("job %d has the script %.20q", job.ID, got)
		}
	}
	for _, job := range query(t, restored, history.Filter{}) {
		if job.ModifyIndex != index {
			t.Errorf("job %d has the index %d, want that of the backup", job.ID, job.ModifyIndex)
		}
	}
}

func TestBackupStopsAtTheFirstBatchThatCannotBeSent(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.recordSteps(c.run("ann", core.JobCompleted), "step", 0, 1)
	followTo(t, h, c)
	importJobs(t, h, 1, slurmJob(50, 10))
	full := errors.New("disk full")
	for failing := 1; failing <= 4; failing++ { // the job, its step, the imported job, and the imported periods
		sent := 0
		err := h.Export(c.View().Index(), func(*wire.ImportBatch) error {
			if sent++; sent == failing {
				return full
			}
			return nil
		})
		if !errors.Is(err, full) || sent != failing {
			t.Errorf("batch %d fails: %d were sent, and the result is %v", failing, sent, err)
		}
	}
}

func TestBackupHasThePeriodsThatWereImported(t *testing.T) {
	h, restored := openNew(t), openNew(t)
	if _, err := h.Import(&wire.ImportBatch{Imported: []*wire.ImportPeriod{{Since: 100, Until: 200}}}); err != nil {
		t.Fatal(err)
	}
	restoreInto(t, restored, h, 0)
	if _, periods, err := restored.PlanImport(nil); err != nil || len(periods) != 1 {
		t.Errorf("got %v, %v", periods, err)
	}
}

func TestDryRunStoresNothing(t *testing.T) {
	c, h, other := newCluster(t), openNew(t), openNew(t)
	id := c.run("ann", core.JobCompleted)
	c.recordSteps(id, "step", 0, 2)
	followTo(t, h, c)
	missing := 0
	err := h.Export(c.View().Index(), func(batch *wire.ImportBatch) error {
		n, err := other.RestoreOwn(batch, true)
		missing += n
		return err
	})
	if err != nil || missing != 3 || len(query(t, other, history.Filter{}))+len(steps(t, other, id)) > 0 {
		t.Errorf("%d records are missing (%v), or some were stored", missing, err)
	}
}

func TestRestoredStepReplacesOnlyThatOfAnotherClustersJob(t *testing.T) {
	h := openNew(t)
	for _, step := range []struct {
		name      string
		submitted uint64
		want      string
	}{{"first", 1, "first"}, {"the same job", 1, "first"}, {"another job", 2, "another job"}} {
		record := wire.FromStep(&core.Step{
			StepKey: core.StepKey{Job: 1, Attempt: 1}, JobSubmittedAt: at(step.submitted), Name: step.name, State: core.JobCompleted,
		})
		_, err := h.RestoreOwn(&wire.ImportBatch{BackupIndex: step.submitted, OwnSteps: []*wire.StepRecord{record}}, false)
		if got := steps(t, h, 1); err != nil || len(got) != 1 || got[0].Name != step.want {
			t.Errorf("after %s: %d steps, %v", step.name, len(got), err)
		}
	}
}

func TestRestoreRefusesUnreadableRecords(t *testing.T) {
	for name, batch := range map[string]*wire.ImportBatch{
		"job":  {Own: []*wire.ImportedJob{{Job: &wire.Job{Id: 1, State: 999}}}},
		"step": {OwnSteps: []*wire.StepRecord{{Job: 1, State: 999}}},
	} {
		if _, err := openNew(t).RestoreOwn(batch, false); core.KindOf(err) != core.Invalid {
			t.Errorf("%s: got %v, want Invalid", name, err)
		}
	}
}

func TestSinceHasTheResultsOfTheJobsThatRanAtTheSave(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.run("earlier", core.JobCompleted)
	ended, _ := c.start(c.submit("ann", "")), c.start(c.submit("still running", ""))
	saved := c.View()
	c.end(ended, core.JobFailed)
	c.run("later", core.JobCompleted)
	followTo(t, h, c)
	later, err := h.Since(saved)
	if err != nil || len(later) != 1 || later[0].ID != ended || later[0].State != core.JobFailed {
		t.Errorf("got the jobs %v, %v", ids(later), err)
	}
	mend(t, h)
	if err := h.AwaitComplete(t.Context(), c.View().Index()); err != nil {
		t.Errorf("a history that has every job gives %v", err)
	}
}

func TestResultCorrectsARebuildsRecordUnlessThatNamesAFailure(t *testing.T) {
	for cause, wantCorrected := range map[string]bool{"": true, core.CauseDown: false} {
		c, h := newCluster(t), openNew(t)
		id := c.run("ann", core.JobFailed)
		result := c.View().Job(id)
		presumed := state.EndedByRebuild(result)
		presumed.SetFailure(core.Failure{Cause: cause})
		if _, err := h.RestoreOwn(&wire.ImportBatch{Own: []*wire.ImportedJob{{Job: wire.FromJob(presumed)}}}, false); err != nil {
			t.Fatal(err)
		}
		missing, err := h.Unrecorded(t.Context(), 0, []*core.Job{result})
		if err != nil || (len(missing) == 1) != wantCorrected {
			t.Errorf("cause %q: %d records are missing, error %v", cause, len(missing), err)
		}
	}
}
