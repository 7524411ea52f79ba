package backupcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func TestRebuildListsItsEndsByOwner(t *testing.T) {
	r := &restorer{out: snapshotRestoreOutput{AbsentNodes: []string{"n1", "n2"}, Ended: []endedAttempt{
		{User: "ann", Job: "1", Name: "a\x1b", Requeued: true},
		{User: "ann", Job: "2_1", Name: "b"},
		{User: "bob", Job: "3", Name: "c", Requeued: true, Held: true},
	}}}
	got := strings.Split(r.endedText(), "\n")
	want := []string{
		"may have their results", "  ann", "was requeued", "job 2_1 (b) was not requeued", "  bob", "(c) was requeued, and waits",
		"yet: n[1-2]", "To list", "sacct", "",
	}
	for i, line := range got {
		if len(got) != len(want) || !strings.Contains(line, want[i]) || strings.Contains(line, "\x1b") {
			t.Fatalf("got %q", got)
		}
	}
	tokens := keptTokens(core.Restored{KeptTokens: "a n[1-4]\nb gpu1"})
	if text := tokensText(tokens); !strings.HasSuffix(text, ":\n  a for n[1-4]\n  b for gpu1\n") {
		t.Errorf("got %q", text)
	}
}

// returningNodes is a rebuilt cluster whose nodes register at given times.
type returningNodes struct {
	savedAt time.Time
	returns map[string]time.Time
	err     error
}

func (c returningNodes) Nodes(context.Context, bool) ([]*core.Node, error) {
	nodes := []*core.Node{
		{Name: "down", RegisteredAt: c.savedAt, Down: true}, {Name: "off", RegisteredAt: c.savedAt, Power: core.Power{State: core.PoweredDown}},
	}
	for name, at := range c.returns {
		if at.After(time.Now()) {
			at = c.savedAt
		}
		nodes = append(nodes, &core.Node{Name: name, RegisteredAt: at})
	}
	return nodes, c.err
}

func (c returningNodes) JobSummaries(_ context.Context, f client.JobFilter) ([]*core.Job, error) {
	if slices.Equal(f.States, []core.JobState{core.JobCompleting}) {
		spec := &core.JobSpec{User: "cy", Name: "slow"}
		return []*core.Job{
			{ID: 7, Spec: spec, StartedAt: c.savedAt, Reason: core.ReasonNodeDown, RequeuedBy: "controller"},
			{ID: 8, Spec: spec, StartedAt: c.savedAt},
			{ID: 9, Spec: spec, StartedAt: time.Now(), Reason: core.ReasonNodeDown},
		}, nil
	}
	if len(f.IDs) > 0 || !slices.Equal(f.Users, []string{"ann", "bob", "cy", "zoe"}) {
		return nil, fmt.Errorf("the filter is %+v", f)
	}
	return []*core.Job{{ID: 1, Held: core.HeldByUser}, {ID: 2, Held: core.HeldByOperator}}, nil
}

func (c returningNodes) History(_ context.Context, f client.HistoryFilter) (jobs []*core.Job, _ bool, _ error) {
	if len(f.IDs) > 0 {
		return []*core.Job{
			{ID: 1, State: core.JobRunning},
			{ID: 2, State: core.JobPreempted, RequeuedBy: "controller", EndedAt: time.Now().Add(time.Hour)},
			{ID: 4, State: core.JobCompleted, EndedAt: time.Now()},
		}, false, nil
	}
	add := func(user string, edit func(*core.Job)) {
		job := &core.Job{ID: core.JobID(len(jobs) + 1), State: core.JobNodeFail, Spec: &core.JobSpec{User: user, Name: "j"}, EndedAt: time.Now()}
		edit(job)
		jobs = append(jobs, job)
	}
	add("zoe", func(job *core.Job) { job.EndedAt = c.savedAt })
	add("ann", func(job *core.Job) { job.Coded, job.RequeuedBy = core.NewMessage("ended_by_rebuild"), "controller" })
	add("bob", func(*core.Job) {}) // before the loss
	add("dan", func(job *core.Job) { job.EndedAt = c.savedAt })
	jobs = append(jobs, jobs[1]) // a second attempt
	if !f.Attempts || !f.Since.Equal(c.savedAt) || !slices.Equal(f.States, []core.JobState{core.JobNodeFail}) {
		return nil, false, fmt.Errorf("the filter is %+v", f)
	}
	return jobs, false, nil
}

func TestRebuildWaitsWhileItsNodesReturn(t *testing.T) {
	for name, test := range map[string]struct {
		returns []time.Duration
		waits   time.Duration
		absent  []string
	}{
		"all at once":       {returns: []time.Duration{0, 0}, waits: reportTime},
		"one after another": {returns: []time.Duration{5 * time.Second, 10 * time.Second}, waits: 10*time.Second + reportTime},
		"one is lost":       {returns: []time.Duration{2 * time.Second, time.Hour}, waits: 2*time.Second + nodeSilence, absent: []string{"n1"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, r := time.Now(), &restorer{}
			cluster := returningNodes{savedAt: began.Add(-time.Hour), returns: map[string]time.Time{}}
			for i, after := range test.returns {
				cluster.returns[fmt.Sprint("n", i)] = began.Add(after)
			}
			r.contents.ClusterID, r.contents.At = "lost", cluster.savedAt
			err := r.findEnded(t.Context(), cluster)
			if err != nil || time.Since(began) != test.waits || !slices.Equal(r.out.AbsentNodes, test.absent) {
				t.Errorf("%s: after %v, %q are absent: %v", name, time.Since(began), r.out.AbsentNodes, err)
			}
			if got := fmt.Sprint(r.out.Ended); got != "[{ann 2 j true true} {cy 7 slow true false} {zoe 1 j false false}]" {
				t.Errorf("%s: ended: %s", name, got)
			}
			cluster.err = context.Canceled
			if err := r.findEnded(t.Context(), cluster); err == nil {
				t.Errorf("%s: no error", name)
			}
		})
	}
}

func TestRebuildListsTheJobsOfANodeThatHasLostItsSpool(t *testing.T) {
	lost, backup := savedCluster(t)
	lost.Rowel("submit", "--job-name=long", "--no-requeue", "--wrap=sleep 600")
	lost.Await("the job", func() bool { return strings.Contains(lost.Rowel("squeue", "-h", "-o%t"), "R") })
	prints(t, lost, ".*", "save", backup)
	summary, err := VerifyBackup(backup, nil)
	if err != nil || !strings.Contains(summary.Text, "1 RUNNING") {
		t.Errorf("%+v, %v", summary, err)
	}
	for _, bad := range []string{lost.Dir, backup + ".missing", lost.WriteFile("text", "no backup")} {
		if _, err := VerifyBackup(bad, nil); core.KindOf(err) != core.Invalid {
			t.Errorf("%s gives %v", bad, err)
		}
	}

	c := devtest.Start(t, "cpus = 2")
	c.Await("the node", func() bool { return strings.Contains(c.Rowel("sinfo", "-h", "-o%t"), "idle") })
	prints(t, c, `.*Tell their owners:\n  \S+\n    job 3 \(long\) must be submitted again\nTo list[^\n]*\n  sacct[^\n]*\n`,
		"restore", "--foreign", "--skip-jobs=10", backup)
	if err := c.Execute(Backup(), "", "take-over-archive").Err; core.KindOf(err) != core.Conflict {
		t.Errorf("a take-over without a database gives %v", err)
	}
}
