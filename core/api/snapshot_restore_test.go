package api

import (
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func snapshotOf(data []byte, nextJob uint64) []*wire.RestoreSnapshotRequest {
	return []*wire.RestoreSnapshotRequest{
		{Part: &wire.RestoreSnapshotRequest_Header{Header: &wire.RestoreSnapshotHeader{NextJob: nextJob}}},
		{Part: &wire.RestoreSnapshotRequest_Data{Data: data}},
	}
}

// cannedSnapshots gives one answer for every snapshot.
type cannedSnapshots struct {
	content  io.Reader
	unpacked UnpackedSnapshot
	err      error
}

func (c cannedSnapshots) TakeSnapshot(context.Context) (io.ReadCloser, int64, error) {
	return io.NopCloser(c.content), 0, c.err
}

func (c cannedSnapshots) UnpackSnapshot(io.Reader) (UnpackedSnapshot, error) {
	return c.unpacked, c.err
}

func TestRestoreStopsAtTheFirstStepThatFails(t *testing.T) {
	lost := core.Errorf(core.Unknown, "lost")
	for name, c := range map[string]struct {
		setUp   func(*fixture)
		broken  error
		nextJob uint64
		want    core.Code
	}{
		"the highest next ID": {func(*fixture) {}, nil, core.MaxNextJob, ""},
		"a higher one":        {func(*fixture) {}, nil, core.MaxNextJob + 1, "next_job_id_invalid"},
		"a broken upload":     {func(*fixture) {}, errInjected, 0, injected},
		"a corrupt snapshot": {func(f *fixture) {
			f.config.Snapshots = cannedSnapshots{unpacked: UnpackedSnapshot{Foreign: true}, err: errInjected}
		}, nil, 0, injected},
		"a history that lags": {func(f *fixture) {
			f.withHistoryFile()
			f.config.Snapshots = cannedSnapshots{unpacked: UnpackedSnapshot{View: f.view()}}
		}, nil, 0, "nothing_restored"},
		"a refused piece":   {func(f *fixture) { f.refuse = refusing[core.UploadPiece] }, nil, 0, injected},
		"a lost piece":      {func(f *fixture) { f.refuse = func(core.Command) error { return lost } }, nil, 0, "nothing_restored"},
		"a refused restore": {func(f *fixture) { f.refuse = refusing[core.RestoreState] }, nil, 0, injected},
	} {
		f := newFixture(t)
		c.setUp(f)
		parts := snapshotOf(f.saved(), c.nextJob)
		coded(t, name,
			errOf(upload(cancelled(asAdmin.context()), pipe{broken: c.broken}, snapshotService{f.server}.Restore, parts...)), c.want)
		same(t, name+" is still being restored", f.server.Restoring(), false)
	}
}

func TestRestoreConsultsTheHistoryOnlyIfItCan(t *testing.T) {
	f := newFixture(t)
	since := func(saved *state.View) error {
		return errOf(f.server.recordsSince(cancelled(t.Context()), saved, core.RestoreState{}))
	}
	coded(t, "without a history", since(f.view()), "")
	f.withHistoryFile()
	coded(t, "without a view", since(nil), "")
	coded(t, "with both", since(f.view()), "history_incomplete")
}

// archivedSteps is an archive that has the same steps for every question.
type archivedSteps struct {
	steps []core.Step
	err   error
}

func (a archivedSteps) Steps(_ context.Context, jobs []core.JobID, _ core.StepKey, _ int) ([]core.Step, bool, error) {
	return slices.DeleteFunc(slices.Clone(a.steps), func(s core.Step) bool { return !slices.Contains(jobs, s.Job) }), false, a.err
}

func TestStepInTheArchiveKeepsAJobFromStartingTwice(t *testing.T) {
	f := newFixture(t)
	once := func() core.JobID {
		job := jobWith()
		job.Spec.Requeue, job.Spec.NoRequeue = false, true
		return f.queue(job)
	}
	started, finished, unstarted, earlier, ofAnother, again := once(), once(), once(), once(), once(), f.pending()
	stepOf := func(id core.JobID) core.Step {
		return core.Step{
			StepKey: core.StepKey{Job: id, Attempt: 1}, JobSubmittedAt: f.job(id).SubmittedAt, StartedAt: f.view().Time().Add(time.Second), Nodes: "n[1-2]",
		}
	}
	steps := []core.Step{stepOf(earlier), stepOf(ofAnother), stepOf(started), stepOf(started), stepOf(finished), stepOf(unstarted), stepOf(again)}
	steps[0].StartedAt, steps[1].JobSubmittedAt = f.view().Time(), time.Unix(1, 0)
	ended := []*core.Job{
		{ID: finished, State: core.JobCompleted},
		{ID: finished, State: core.JobBootFail, RequeuedBy: "controller"},
		{ID: unstarted, State: core.JobBootFail, RequeuedBy: "controller"},
	}
	f.server.config.Steps = &StepConfig{Archive: archivedSteps{steps: steps}}
	records, err := f.server.startsInArchive(t.Context(), f.view(), ended)
	var got []core.JobID
	for _, record := range records {
		got = append(got, record.ID)
		same(t, "nodes", record.NodeNames(), []string{"n1", "n2"})
	}
	coded(t, "the archive", err, "")
	same(t, "jobs", got, []core.JobID{started, unstarted})

	f.server.config.Steps = &StepConfig{Archive: archivedSteps{err: errInjected}}
	coded(t, "an unreadable one", errOf(f.server.startsInArchive(t.Context(), f.view(), nil)), "restore_archive_unavailable")
}

func TestTakeOverOfTheArchiveCountsTheRefusedClusters(t *testing.T) {
	f := newFixture(t)
	takeOver := func() (*wire.TakeOverArchiveResponse, error) {
		return archiveService{f.server}.takeOver(t.Context(), asAdmin, nil)
	}
	coded(t, "without a database", errOf(takeOver()), "archive_not_configured")
	f.server.config.TakeOverArchive = func(context.Context) (int, error) { return 2, nil }
	answer, err := takeOver()
	coded(t, "with one", err, "")
	same(t, "refused", answer.GetRefused(), 2)
}

func TestLackingFilesAreRecorded(t *testing.T) {
	f := newFixture(t)
	sent := &wire.RecordBackup{Host: "a", IntervalNanoseconds: int64(time.Hour), Lacks: "/srv/ca.key", Unscheduled: true}
	valueOf(backupStatusService{f.server}.record(asAdmin.context(), asAdmin, &wire.RecordBackupRequest{Backup: sent}))
	same(t, "files", f.view().Backups().Lacks, "/srv/ca.key")
}
