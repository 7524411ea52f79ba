package state

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

func finishedSteps(first, n int, historyIndex uint64) core.RecordSteps {
	c := core.RecordSteps{HistoryIndex: historyIndex}
	for id := first; id < first+n; id++ {
		c.Steps = append(c.Steps, core.Step{
			StepKey: core.StepKey{Job: 1, Attempt: 1, ID: core.StepID(id)}, Name: "a.out", State: core.JobCompleted,
			Nodes: "n[1-2]", StartedAt: time.Unix(20, 0).UTC(), EndedAt: time.Unix(30, 0).UTC(),
		})
	}
	return c
}

func bufferedSteps(v *View) (ids []core.StepID) {
	for batch := range v.StepsSince(0) {
		for _, step := range batch.Steps {
			ids = append(ids, step.ID)
		}
	}
	return ids
}

func TestStepsSurviveASnapshot(t *testing.T) {
	const path = "testdata/snapshot-8-steps.bin"
	r := newReplica(t)
	r.apply(finishedSteps(0, 1, 0), finishedSteps(1, 1, 0))
	r.accepted(finishedSteps(2, 1, 0))
	if *update {
		if err := os.WriteFile(path, snapshot(t, r.Store), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	other := New()
	if err := other.Restore(bytes.NewReader(golden)); err != nil {
		t.Fatal(err)
	}
	want(t, "steps", bufferedSteps(other.View()), []core.StepID{0, 1, 2})
	want(t, "digest", other.View().Digest(), r.View().Digest())
}

func TestStepBufferDropsWhatTheHistoryHas(t *testing.T) {
	r := newReplica(t)
	for i := range 40 {
		r.accepted(finishedSteps(1000*i, 1000, r.index))
	}
	ids := bufferedSteps(r.View())
	if len(ids) > lifecycle.KeptStepBytes/256 || ids[len(ids)-1] != 39_999 {
		t.Errorf("%d steps are buffered, up to %d", len(ids), ids[len(ids)-1])
	}
	oldest := slices.Collect(r.View().StepsSince(0))[0].Index
	want(t, "dropped for a reader that is up to date", r.View().DroppedStepsSince(oldest-1), false)
	want(t, "dropped for a reader that is behind", r.View().DroppedStepsSince(oldest-2), true)

	one[core.Forgotten](r, core.Forget{EndedBefore: r.View().Time().Add(time.Hour), HistoryIndex: r.index - 1})
	want(t, "steps after Forget", len(bufferedSteps(r.View())), 1000)
}

func TestStepBufferRefusesStepsWhileTheHistoryIsBehind(t *testing.T) {
	r := newReplica(t)
	large := finishedSteps(0, 1, 0)
	large.Steps[0].Nodes = string(bytes.Repeat([]byte{'n'}, lifecycle.MaxStepBytes/4))
	for range 3 {
		r.accepted(large)
	}
	r.refused(core.Exhausted, large)
	large.HistoryIndex = r.index
	r.accepted(large)
	want(t, "steps", len(bufferedSteps(r.View())), 1)
}

func TestRestoreKeepsThePresentSteps(t *testing.T) {
	r := newReplica(t)
	r.accepted(finishedSteps(0, 1, 0))
	saved := snapshot(t, r.Store)
	r.accepted(finishedSteps(1, 1, 0))
	r.restoreState(saved, false)
	want(t, "steps", bufferedSteps(r.View()), []core.StepID{0, 1})
	other := New()
	if err := other.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "digest", other.View().Digest(), r.View().Digest())
}

func TestAllocationsAreMarkedFromLevel4(t *testing.T) {
	for level, marked := range map[uint32]bool{3: false, 4: true} {
		r := newReplica(t)
		r.Reach(level)
		c := submission("k", job(), job())
		c.Jobs[0].Payload = core.Payload{Argv: []string{core.HoldCommand}}
		ids := one[core.Submitted](r, c).Jobs
		want(t, "allocation", r.View().Job(ids[0]).Interactive, marked)
		want(t, "batch job", r.View().Job(ids[1]).Interactive, false)
	}
}
