package api

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// save returns what a client saves, and how often it began.
func save(t *testing.T, client *apiclient.Client, stale bool) (saved string, begun int, err error) {
	t.Helper()
	var b bytes.Buffer
	err = client.SaveSnapshot(t.Context(), stale, func(int64) (io.Writer, error) {
		begun++
		b.Reset()
		return &b, nil
	})
	return b.String(), begun, err
}

func TestSnapshotIsTheLeadersUnlessAStaleOneWillDo(t *testing.T) {
	leader := newReplica(t, "ctl-1", state.New(), &sync.Mutex{}, true)
	follower := newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	follower.follows("ctl-1", leader.address)
	leader.snapshot, follower.snapshot = strings.Repeat("of the leader ", 100_000), "of the follower"
	client := follower.client(follower.address)
	if saved, begun, err := save(t, client, false); saved != leader.snapshot || begun != 1 {
		t.Errorf("saved %d bytes, want %d of the leader (%v)", len(saved), len(leader.snapshot), err)
	}
	if saved, _, err := save(t, client, true); saved != follower.snapshot {
		t.Errorf("saved %q, want the follower's own (%v)", saved, err)
	}
}

func TestSnapshotIsForOperators(t *testing.T) {
	r := alone(t, false)
	r.snapshot = "secrets"
	if _, _, err := save(t, r.client(r.address), true); core.KindOf(err) != core.Denied {
		t.Errorf("saving over TCP gives %v, want Denied", err)
	}
	if saved, _, err := save(t, r.local(), false); saved != "secrets" {
		t.Errorf("saving as the controller's user gives %q, %v", saved, err)
	}
}

func TestSnapshotWritersErrorEndsTheCall(t *testing.T) {
	r := alone(t, false)
	r.snapshot = "some state"
	full := errors.New("disk full")
	err := r.local().SaveSnapshot(t.Context(), false, func(int64) (io.Writer, error) { return nil, full })
	if !errors.Is(err, full) {
		t.Errorf("got %v, want the writer's own error", err)
	}
}

// saved returns the state of the replica as its UnpackSnapshot takes it.
func (r *replica) saved() []byte {
	r.t.Helper()
	taken, err := r.store.Snapshot()
	if err != nil {
		r.t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := taken.WriteTo(&b); err != nil {
		r.t.Fatal(err)
	}
	return b.Bytes()
}

func TestRestoreThroughAFollowerReplacesTheLeadersState(t *testing.T) {
	leader := newReplica(t, "ctl-1", state.New(), &sync.Mutex{}, true)
	follower := newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	follower.follows("ctl-1", leader.address)
	leader.must(core.SubmitJobs{RequestKey: "a", Jobs: []core.Submission{sleepJob(0)}})
	saved := leader.saved()
	leader.must(core.SubmitJobs{RequestKey: "b", Jobs: []core.Submission{sleepJob(0), sleepJob(0)}})
	sent := 0
	restored, err := follower.client(follower.address).RestoreSnapshot(t.Context(), saved, apiclient.RestoreOptions{}, func(n int) { sent = n })
	if want := (core.Restored{Jobs: 1, NextJob: 4}); err != nil || restored != want || sent != len(saved) {
		t.Errorf("restored %+v after %d bytes of %d (%v), want %+v", restored, sent, len(saved), err, want)
	}
	if got := leader.store.View().Counts().Total(); got != 1 {
		t.Errorf("the leader has %d jobs", got)
	}
}

func TestRestoreRefusesBeforeAnythingChanges(t *testing.T) {
	r := alone(t, false)
	saved := r.saved()
	before := r.store.View().Index()
	for _, c := range []struct {
		name    string
		prepare func()
		client  *apiclient.Client
		data    []byte
		kind    core.Kind
	}{
		{"another user", func() {}, r.client(r.address), saved, core.Denied},
		{"cut short", func() {}, r.local(), saved[:len(saved)-1], core.Invalid},
		{"nothing", func() {}, r.local(), nil, core.Invalid},
		{"another cluster's", func() { r.foreign = true }, r.local(), saved, core.Conflict},
		{"full disk", func() { r.foreign, r.full = false, core.Errorf(core.Exhausted, "the disk is full") }, r.local(), saved, core.Exhausted},
	} {
		c.prepare()
		if _, err := c.client.RestoreSnapshot(t.Context(), c.data, apiclient.RestoreOptions{}, nil); core.KindOf(err) != c.kind {
			t.Errorf("%s: %v, want %s", c.name, err, c.kind)
		}
	}
	if index := r.store.View().Index(); index != before {
		t.Errorf("%d entries were written", index-before)
	}
	r.foreign, r.full = true, nil
	if _, err := r.local().RestoreSnapshot(t.Context(), saved, apiclient.RestoreOptions{Foreign: true}, nil); err != nil {
		t.Errorf("another cluster's, on purpose: %v", err)
	}
}

func TestSnapshotIsSentWholeOrEndsWithAnError(t *testing.T) {
	f := newFixture(t)
	for name, c := range map[string]struct {
		snapshots        cannedSnapshots
		failAt, messages int
		want             core.Code
	}{
		"an empty one":     {cannedSnapshots{content: strings.NewReader("")}, 0, 1, ""},
		"a short one":      {cannedSnapshots{content: io.MultiReader(strings.NewReader("x"))}, 0, 2, ""},
		"none is taken":    {cannedSnapshots{content: strings.NewReader(""), err: errInjected}, 0, 0, injected},
		"it is unreadable": {cannedSnapshots{content: iotest.ErrReader(errInjected)}, 0, 1, "snapshot_unreadable"},
		"its size is lost": {cannedSnapshots{content: strings.NewReader("x")}, 1, 0, injected},
		"its data is":      {cannedSnapshots{content: strings.NewReader("x")}, 2, 1, injected},
	} {
		f.config.Snapshots = c.snapshots
		messages, err := download(asAdmin.context(), pipe{failAt: c.failAt}, snapshotService{f.server}.Save, &wire.SaveSnapshotRequest{})
		coded(t, name, err, c.want)
		same(t, name, len(messages), c.messages)
	}
}
