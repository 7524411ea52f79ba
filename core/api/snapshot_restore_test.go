package api

import (
	"context"
	"io"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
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
	f.atLevel(feature.RestoredResults - 1)
	coded(t, "during an upgrade", since(f.view()), "")
	f.atLevel(feature.RestoredResults)
	coded(t, "after it", since(f.view()), "history_incomplete")
}
