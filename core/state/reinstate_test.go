package state

import (
	"bytes"
	"compress/flate"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/snapshots"
	"github.com/rowelhq/rowel/core/wire"
)

// uploadState sends a saved state, as snapshot returns it, through the log in pieces.
func (r *replica) uploadState(saved []byte) (upload string) {
	r.t.Helper()
	return r.uploadPacked(r.pack(nil, saved))
}

// pack returns an upload with a saved state after some records of the history.
func (r *replica) pack(history, saved []byte) []byte {
	r.t.Helper()
	packed := bytes.NewBuffer(history)
	w, err := flate.NewWriter(packed, flate.BestSpeed)
	if err == nil {
		_, err = w.Write(saved)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return packed.Bytes()
}

func (r *replica) uploadPacked(packed []byte) (upload string) {
	r.t.Helper()
	r.accepted(core.BeginUpload{Upload: "saved", SHA256: "ab", Packed: uint64(len(packed)), Snapshot: true})
	offset := uint64(0)
	for piece := range slices.Chunk(packed, max(100, len(packed)/16)) {
		r.accepted(core.UploadPiece{Upload: "saved", Offset: offset, Data: piece})
		offset += uint64(len(piece))
	}
	return "saved"
}

// RestoreState replaces the state by a saved one and looks whether the result is sound.
func (r *replica) restoreState(saved []byte, foreign bool) core.Restored {
	r.t.Helper()
	return r.restoreWith(nil, saved, foreign)
}

// restoreWith is RestoreState with the records that the leader has found in its history.
func (r *replica) restoreWith(history []*core.Job, saved []byte, foreign bool) core.Restored {
	r.t.Helper()
	past, err := PackHistory(history)
	if err != nil {
		r.t.Fatal(err)
	}
	restored := one[core.Restored](r, core.RestoreState{
		Upload: r.uploadPacked(r.pack(past, saved)), Foreign: foreign, By: "ann", HistoryBytes: uint64(len(past)),
	})
	if t, ok := r.t.(*testing.T); ok {
		checkInvariants(t, r.View())
		copied := New()
		copied.Reach(r.level) // so that both write the same format
		if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
			t.Fatal(err)
		}
		want(t, "bytes of a copy", snapshot(t, copied), snapshot(t, r.Store))
		want(t, "digest of a copy", copied.View().Digest(), r.View().Digest())
	}
	return restored
}

func (r *replica) states() map[core.JobID]core.JobState {
	states := map[core.JobID]core.JobState{}
	for job := range r.View().Jobs() {
		states[job.ID] = job.State
	}
	return states
}

func TestRestoredQueueIsTheSavedOne(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	kept, cancelled := r.submit(job())[0], r.submit(job())[0]
	saved := snapshot(t, r.Store)
	if err := r.cancel(whole(cancelled)); err != nil {
		t.Fatal(err)
	}
	since := r.submit(job())[0]
	restored := r.restoreState(saved, false)
	want(t, "states", r.states(), map[core.JobID]core.JobState{kept: core.JobPending, cancelled: core.JobPending})
	want(t, "result", restored, core.Restored{Jobs: 2, NextJob: since + 1})
	want(t, "next job", r.submit(job())[0], since+1)
	if r.View().Restored() == 0 {
		t.Error("the view does not tell that it was restored")
	}
	want(t, "jobs that count as changed", ids(slices.Collect(r.View().JobsModifiedSince(r.View().Restored()-1))), []core.JobID{kept, cancelled, since + 1})
}

func TestJobsThatRanWhenTheStateWasSaved(t *testing.T) {
	r := atLevel(feature.RestoredResults-1, newReplica(t))
	r.addNode("n1", 8, 0)
	runs, ended, forgotten := r.run("n1"), r.run("n1"), r.run("n1")
	inArray := r.submit(job(array(t, "0-3%2")))[0]
	element := r.mustStart(inArray, "n1")
	saved := snapshot(t, r.Store)
	r.report(forgotten, core.JobCompleted)
	one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(1), HistoryIndex: r.index})
	r.report(element, core.JobCompleted)
	one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(1), HistoryIndex: r.index})
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{
		Job: ended, Attempt: 1, State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, Message: "it says so", ExitCode: 3,
	}}})
	before := *r.View().Job(ended)
	r.restoreState(saved, false)
	want(t, "states", r.states(), map[core.JobID]core.JobState{runs: core.JobRunning, ended: core.JobFailed, inArray: core.JobPending})
	after := *r.View().Job(ended)
	after.ModifyIndex = before.ModifyIndex
	want(t, "the job that ended since", after, before)
	want(t, "jobs on n1", r.View().Node("n1").Jobs, uint32(1))
	want(t, "elements that run", r.View().Job(inArray).ArrayRunning, uint32(0))
	r.report(runs, core.JobCompleted)
	wantState(r, runs, core.JobCompleted)
}

func TestRestoredJobIsStartedAsAnAttemptThatNeverWas(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	id := r.submit(job())[0]
	list := r.submit(job(array(t, "0-1")))[0]
	saved := snapshot(t, r.Store)
	for restores := uint32(1); restores <= 2; restores++ {
		r.mustStart(id, "n1")
		r.restoreState(saved, false)
		wantState(r, id, core.JobPending)
		want(t, "attempt of what waits", r.View().Job(id).Attempt, uint32(0))
		r.mustStart(id, "n1")
		want(t, "attempt", r.View().Job(id).Attempt, restores*core.AttemptsBetweenRestores+1)
		first := r.mustStart(list, "n1")
		want(t, "attempt of an element", r.View().Job(first).Attempt, restores*core.AttemptsBetweenRestores+1)
		r.report(id, core.JobCompleted)
		wantState(r, id, core.JobCompleted)
		id, list = r.submit(job())[0], r.submit(job(array(t, "0-1")))[0]
		saved = snapshot(t, r.Store)
	}
}

func TestStateOfAnotherClusterKeepsItsRunningJobs(t *testing.T) {
	old := newReplica(t)
	old.addNode("n1", 8, 0)
	runs := old.run("n1")
	waits := old.submit(job())[0]
	saved := snapshot(t, old.Store)

	r := newReplica(t)
	r.accepted(core.AnnounceMember{Member: core.Member{ServerID: "b#2", Name: "b"}})
	other := r.submit(job(), job(), job(), job())
	if err := r.cancel(whole(other[0])); err != nil { // which has the number of the one that runs
		t.Fatal(err)
	}
	r.now = start // this cluster's clock is behind
	r.restoreState(saved, true)
	want(t, "states", r.states(), map[core.JobID]core.JobState{runs: core.JobRunning, waits: core.JobPending})
	want(t, "next job", r.View().NextJob(), other[3]+1)
	want(t, "members", r.View().Members(), []core.Member{{ServerID: "b#2", Name: "b"}})
	want(t, "time", r.View().Time(), r.now)
	want(t, "node", r.View().Node("n1").Jobs, uint32(1))
	restored := one[core.Restored](r, core.RestoreState{Upload: r.uploadState(saved), Foreign: true, NextJob: 1000})
	want(t, "next job at least", restored.NextJob, core.JobID(1000))
}

func TestNodesAreWhatTheyAreNow(t *testing.T) {
	r := newReplica(t)
	register := func(name, boot string, cpus uint32) {
		r.accepted(core.RegisterNode{Name: name, BootID: boot, Capacity: core.Resources{CPUs: cpus}})
	}
	register("down", "1", 4)
	register("grown", "1", 4)
	register("rebooted", "1", 4)
	onDown, onGrown, onRebooted := r.run("down"), r.run("grown"), r.run("rebooted")
	saved := snapshot(t, r.Store)
	register("new", "1", 4)
	register("grown", "1", 16)
	r.accepted(core.DrainNode{Name: "grown", Drain: true, Reason: "fan", By: "ann"})
	register("rebooted", "2", 4)
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "down", Down: true, Reason: "silent"}}})
	r.restoreState(saved, true)
	want(t, "states", r.states(), map[core.JobID]core.JobState{
		onDown: core.JobNodeFail, onGrown: core.JobRunning, onRebooted: core.JobNodeFail,
	})
	grown := r.View().Node("grown")
	want(t, "capacity", grown.Capacity.CPUs, uint32(16))
	want(t, "drain", grown.DrainReason, "fan")
	want(t, "jobs", grown.Jobs, uint32(1))
	want(t, "new", r.View().Node("new").Capacity.CPUs, uint32(4))
	want(t, "down", r.View().Node("down").State(), core.NodeDown)
}

func TestRestoredPluginsAreActivatedAnew(t *testing.T) {
	r := busy(t)
	saved := snapshot(t, r.Store)
	r.install(strict("2.0.0"), "new")
	r.activate(core.ActivatePlugin{Plugin: strictRef("2.0.0"), By: "bob"})
	r.restoreState(saved, false)
	slot := r.View().PluginSlots(core.PluginPolicy)[0]
	want(t, "active", slot.Active.PluginRef, strictRef("1.1.0"))
	want(t, "index", slot.Active.Index, r.index)
	want(t, "installed", r.View().Plugin(strictRef("2.0.0")) == nil, true)
	want(t, "rolled back to", one[core.Activated](r, core.RollbackPlugin{Name: "strict", By: "ann"}).Activation.PluginRef, strictRef("1.0.0"))
	r.install(strict("2.0.0"), "third") // the upload of that name that was under way is gone
}

func TestWhatCannotBeRestoredChangesNothing(t *testing.T) {
	r := busy(t)
	saved := snapshot(t, r.Store)
	r.refused(core.NotFound, core.RestoreState{Upload: "saved"})
	r.refused(core.NotFound, core.RestoreState{Upload: "third"}) // a module
	r.accepted(core.BeginUpload{Upload: "half", SHA256: "ab", Packed: 10, Snapshot: true})
	r.accepted(core.UploadPiece{Upload: "half", Data: []byte("01234")})
	r.refused(core.Conflict, core.RestoreState{Upload: "half"})
	r.refused(core.NotFound, core.InstallPlugin{Upload: "half", Plugin: strict("9.0.0")})
	damaged := bytes.Clone(saved)
	damaged[len(damaged)-1] ^= 1
	r.uploadState(damaged)
	r.refused(core.NotFound, core.RestoreState{Upload: "half"}) // a newer one took its place
	err := r.refused(core.Invalid, core.RestoreState{Upload: "saved"})
	if !strings.Contains(err.Error(), "checksum") {
		t.Errorf("refused with %v", err)
	}
	r.refused(core.Exhausted, core.BeginUpload{Upload: "x", Packed: core.MaxSnapshotBytes + 1, Snapshot: true})
}

func TestStateOfANewerFormatStopsTheReplica(t *testing.T) {
	r := newReplica(t)
	r.uploadState(framed(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Header{Header: &wire.SnapshotHeader{Version: snapshots.CurrentVersion + 1, NextJob: 1}}}))
	_, err := r.Apply(r.index+1, r.now, encode(t, core.RestoreState{Upload: "saved"}))
	if err == nil || !strings.Contains(err.Error(), "this version reads up to") {
		t.Errorf("applied with %v: replicas of the newer version restored it", err)
	}
}

// TestRandomStatesAreRestoredSoundly saves states of a random log now and then, restores
// one of them, and goes on: the log never breaks, and no number is given twice.
func TestRandomStatesAreRestoredSoundly(t *testing.T) {
	source := newRandom(t)
	source.plugins = true
	r := newReplica(t)
	saved := [][]byte{snapshot(t, r.Store)}
	for range 40 {
		for range 30 {
			r.apply(source.entry(t, r.View())...)
		}
		saved = append(saved, snapshot(t, r.Store))
		if source.IntN(2) > 0 {
			continue
		}
		before, attempts := r.View().NextJob(), highestAttempt(r)
		r.restoreState(pick(source, saved), source.IntN(3) == 0)
		want(t, "sum", r.View().state.Checksum, recount(r.View()))
		if next := r.View().NextJob(); next < before {
			t.Fatalf("the next job is %d, and was %d before", next, before)
		}
		for job := range r.View().Pending() {
			if started := max(job.Attempt, r.View().state.Restores*core.AttemptsBetweenRestores) + 1; started <= attempts {
				t.Fatalf("job %d would start as attempt %d, and %d were given out", job.ID, started, attempts)
			}
		}
	}
}

func highestAttempt(r *replica) (highest uint32) {
	for job := range r.View().Jobs() {
		highest = max(highest, job.Attempt)
	}
	return highest
}
