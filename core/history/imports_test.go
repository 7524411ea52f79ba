package history_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// slurmJob returns an imported job with two steps, which ended so many seconds before the epoch.
func slurmJob(id core.JobID, age int) *wire.ImportedJob {
	end := epoch.Add(-time.Duration(age) * time.Second)
	job := &core.Job{
		ID: id, Spec: &core.JobSpec{User: fmt.Sprint("u", id%3)}, State: core.JobCompleted, Attempt: 1,
		SubmittedAt: end.Add(-20 * time.Second), StartedAt: end.Add(-10 * time.Second), EndedAt: end,
		Placed: &core.Placer{Imported: "\x00Flags=x"},
	}
	imported := &wire.ImportedJob{Job: wire.FromJob(job), Digest: 1, Script: &wire.JobScript{Script: []byte("#!/bin/sh\n")}}
	for step := range core.StepID(2) {
		imported.Steps = append(imported.Steps, wire.FromStep(&core.Step{
			StepKey: core.StepKey{Job: id, Attempt: 1, ID: step}, JobSubmittedAt: job.SubmittedAt, State: core.JobCompleted,
			Imported: "\x00Layout=x",
		}))
	}
	return imported
}

func importJobs(t *testing.T, h *history.History, readAt int64, jobs ...*wire.ImportedJob) int {
	t.Helper()
	stored, err := h.Import(&wire.ImportBatch{Id: fmt.Appendf(nil, "%016x", rand.Uint64()), ReadUnixNano: readAt, Jobs: jobs})
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func scriptOf(t *testing.T, h *history.History, job *core.Job) string {
	t.Helper()
	script, err := h.ScriptWithRerun(job, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return string(script.GetScript()) + string(script.GetEnvironment())
}

// localPeer is another controller's history.
type localPeer struct{ h *history.History }

func (p localPeer) Address() string { return fmt.Sprintf("%p", p.h) }

func (p localPeer) Ended(_ context.Context, after history.Mark, limit int) ([]*core.Job, history.Mark, error) {
	return p.h.Ended(after, limit)
}

func (p localPeer) Batches(_ context.Context, after []byte) (*wire.ListBatchesResponse, error) {
	return p.h.Batches(after)
}

func (p localPeer) Batch(_ context.Context, id []byte) (*wire.ImportBatch, error) {
	return p.h.Batch(id)
}

func (p localPeer) Scripts(_ context.Context, keys []*wire.JobKey) ([]*wire.JobScript, error) {
	return p.h.Scripts(keys)
}

// copyImports runs the copying for a minute of a synctest bubble.
func copyImports(to, from *history.History) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_ = to.CopyImports(ctx, func() []history.Other { return []history.Other{localPeer{from}} })
}

func TestImportedJobsArePagedWithOwnOnes(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	for range 5 {
		c.run("u0", core.JobCompleted)
	}
	followTo(t, h, c)
	r := rand.New(rand.NewPCG(1, 2))
	for batch := range 8 { // their periods overlap each other and those of the own jobs, and so do their IDs
		var jobs []*wire.ImportedJob
		for i := range 6 {
			jobs = append(jobs, slurmJob(core.JobID(1+6*batch+i), r.IntN(30)-20))
		}
		importJobs(t, h, 1, jobs...)
	}
	all := query(t, h, history.Filter{})
	if len(all) != 53 || !slices.IsSortedFunc(all, func(a, b *core.Job) int { return b.EndedAt.Compare(a.EndedAt) }) {
		t.Fatalf("the history has %v", ids(all))
	}
	for _, f := range []history.Filter{
		{}, {Users: []string{"u0"}}, {Since: at(5)}, {Until: epoch}, {SubmittedBefore: epoch.Add(-15 * time.Second)}, {IDs: []core.JobID{2, 3, 4, 40}},
	} {
		want := slices.DeleteFunc(slices.Clone(all), func(job *core.Job) bool { return !f.Takes(job) })
		var got []*core.Job
		for f.Limit = 4; ; {
			page, more, err := h.Query(f)
			if err != nil {
				t.Fatal(err)
			}
			if got = append(got, page...); !more {
				break
			}
			last := page[len(page)-1]
			f.From = history.Position{EndedAt: last.EndedAt, ID: last.ID}
		}
		got = slices.CompactFunc(got, func(a, b *core.Job) bool { return a.ID == b.ID && a.SubmittedAt.Equal(b.SubmittedAt) })
		if diff := cmp.Diff(ids(want), ids(got)); diff != "" || len(want) == 0 {
			t.Errorf("pages of %+v (-want +got):\n%s", f, diff)
		}
	}
	steps, more, err := h.Steps(t.Context(), []core.JobID{7, 8, 40}, core.StepKey{Job: 7, Attempt: 1, ID: 1}, 4)
	if err != nil || !more || len(steps) != 4 || steps[0].ID != 1 || steps[3].Job != 40 {
		t.Errorf("steps: %+v, %v, %v", steps, more, err)
	}
	if own, _, _ := h.Ended(nil, 100); len(own) != 5 {
		t.Errorf("the order of Rowel's own records has %v", ids(own))
	}
}

func TestImportKeepsOwnRecordsAndLaterVersions(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	id := c.run("ada", core.JobFailed)
	followTo(t, h, c)
	moved := slurmJob(id, 0)
	moved.Job.SubmittedAt, moved.Steps = wire.FromTime(c.View().Job(id).SubmittedAt), nil
	changed := slurmJob(7, 100)
	changed.Digest, changed.Job.Spec.Comment = 2, "changed"
	for _, tc := range []struct {
		name   string
		readAt int64
		jobs   []*wire.ImportedJob
		stored int
	}{
		{"new jobs, one of them twice", 1, []*wire.ImportedJob{slurmJob(7, 100), slurmJob(8, 100), slurmJob(8, 100)}, 2},
		{"the same again", 2, []*wire.ImportedJob{slurmJob(7, 100)}, 0},
		{"a reused ID", 2, []*wire.ImportedJob{slurmJob(8, 9000)}, 1},
		{"a job that moved to Rowel", 2, []*wire.ImportedJob{moved}, 0},
		{"a later version", 4, []*wire.ImportedJob{changed}, 1},
		{"an earlier version", 3, []*wire.ImportedJob{slurmJob(7, 100)}, 0},
	} {
		if stored := importJobs(t, h, tc.readAt, tc.jobs...); stored != tc.stored {
			t.Errorf("%s: %d stored, want %d", tc.name, stored, tc.stored)
		}
	}
	got := query(t, h, history.Filter{})
	if !slices.Equal(ids(got), []core.JobID{id, 8, 7, 8}) || got[0].State != core.JobFailed || got[2].Spec.Comment != "changed" {
		t.Errorf("the history has %v", ids(got))
	}
	running := slurmJob(9, 0)
	running.Job.State = wire.FromState(core.JobRunning)
	if _, err := h.Import(&wire.ImportBatch{Id: make([]byte, 16), Jobs: []*wire.ImportedJob{running}}); core.KindOf(err) != core.Invalid {
		t.Errorf("a running job gives %v", err)
	}
}

func TestHistoriesExchangeImportsButNotPrunedOnes(t *testing.T) {
	a, b := openNew(t), openNew(t)
	importJobs(t, a, 1, slurmJob(1, 9000))
	importJobs(t, a, 1, slurmJob(2, 10), slurmJob(3, 10))
	importJobs(t, b, 1, slurmJob(3, 10), slurmJob(4, 5)) // after a failover
	for h, p := range map[*history.History]*wire.ImportPeriod{a: {Since: 10, Until: 20}, b: {Since: 20, Until: 30}} {
		if _, err := h.Import(&wire.ImportBatch{Imported: []*wire.ImportPeriod{p}}); err != nil {
			t.Fatal(err)
		}
	}
	exchange := func() {
		synctest.Test(t, func(*testing.T) {
			copyImports(a, b)
			copyImports(b, a)
		})
	}
	exchange()
	oldest := query(t, b, history.Filter{IDs: []core.JobID{1}})[0]
	for _, h := range []*history.History{a, b} {
		_, periods, _ := h.PlanImport(nil)
		if got := ids(query(t, h, history.Filter{})); !slices.Equal(got, []core.JobID{4, 3, 2, 1}) || scriptOf(t, h, oldest) == "" {
			t.Errorf("a history has %v", got)
		}
		if len(periods) != 1 || periods[0].GetSince() != 10 || periods[0].GetUntil() != 30 {
			t.Errorf("a history has the periods %v", periods)
		}
	}
	for _, archived := range []bool{false, true} {
		keep := history.Retention{MaxAge: time.Hour, KeptBatch: func(context.Context, []byte) (bool, error) { return archived, nil }}
		if dropped, err := b.PruneOnce(t.Context(), keep, epoch); err != nil || (dropped == 1) != archived {
			t.Errorf("archived: %v; %d pruned, %v", archived, dropped, err)
		}
	}
	exchange()
	left := query(t, b, history.Filter{})
	if len(left) != 3 || scriptOf(t, b, oldest) != "" || scriptOf(t, b, left[0]) == "" {
		t.Errorf("after pruning, the history has %v", ids(left))
	}
	if dropped, err := b.PruneOnce(t.Context(), history.Retention{MaxAge: time.Hour}, muchLater); err != nil || dropped != 3 {
		t.Errorf("%d pruned by age, %v", dropped, err)
	}
}
