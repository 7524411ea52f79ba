package mail

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
)

func (c *cluster) startWithMail() core.JobID {
	return c.start(c.submit("BEGIN", func(*core.JobSpec) {}))
}

func jobsOf(batches []*batch) (ids []core.JobID) {
	for _, b := range batches {
		for _, n := range b.news {
			ids = append(ids, n.job.ID)
		}
	}
	return ids
}

func TestFollowerKeepsOnlyWhatTheLeaderHasNotSent(t *testing.T) {
	c := newCluster(t)
	var b backlog
	b.collect(c.View, noon)
	c.startWithMail()
	b.collect(c.View, noon)
	c.apply(core.RecordMail{Index: c.View().Index()})
	unsent := c.startWithMail()
	b.collect(c.View, noon)
	if got := jobsOf(b.batches); !slices.Equal(got, []core.JobID{unsent}) {
		t.Errorf("it keeps the news of %v", got)
	}
	b.collect(c.View, noon.Add(staleAfter+time.Second))
	if len(b.batches) > 0 {
		t.Error("it keeps stale news")
	}
}

func TestRestartedControllerFindsTheUnsentStartsAndEnds(t *testing.T) {
	c := newCluster(t)
	submit := func() core.JobID { return c.submit("ALL", func(*core.JobSpec) {}) }
	cancel := func(id core.JobID) {
		c.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ann"})
	}
	toldOf, running, pending := submit(), c.start(submit()), submit()
	cancel(toldOf)
	c.apply(core.RecordMail{Index: c.View().Index(), Until: c.now})
	cancel(running) // it is completing, which is no news
	cancel(pending)
	started := c.start(submit())
	indices, _ := core.NewIndexSet([]core.IndexRange{{First: 1, Last: 3, Step: 1}})
	array := c.submit("ALL", func(s *core.JobSpec) { s.Array = &core.ArraySpec{Indices: indices} })
	cancel(array)

	var b backlog
	b.collect(c.View, c.now)
	if got := jobsOf(b.batches); !slices.Equal(got, []core.JobID{pending, started, array}) {
		t.Errorf("it finds the news of %v, want that of %d, %d and %d", got, pending, started, array)
	}
}

func TestRestartedControllerFindsTheMailOfARequeuedAttempt(t *testing.T) {
	c := newCluster(t)
	id := c.submit("ALL", func(*core.JobSpec) {})
	c.apply(core.RecordMail{Index: c.View().Index(), Until: c.now})
	c.start(id)
	c.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, ExitCode: 3}}})
	c.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ann", Finished: true})
	var events []event
	for _, n := range unsentAtStart(c.View()) {
		events = append(events, n.event)
	}
	if !slices.Equal(events, []event{began, failed, requeued}) {
		t.Errorf("it finds %v", events)
	}
}

func TestFollowerKeepsTheLatestNewsUpToABound(t *testing.T) {
	c := newCluster(t)
	b := backlog{seen: c.View()}
	for index, size := range []int{1, 3, mostQueued - 2} {
		b.batches = append(b.batches, &batch{index: uint64(index + 1), found: noon, news: make([]news, size)})
	}
	b.collect(c.View, noon)
	if len(b.batches) != 2 || len(b.batches[0].news) != 2 || len(b.batches[1].news) != mostQueued-2 {
		t.Errorf("it keeps %d batches, the first with %d pieces", len(b.batches), len(b.batches[0].news))
	}
}

func TestProgressStopsAtAnUnsentLetter(t *testing.T) {
	b := backlog{batches: []*batch{{index: 1}, {index: 2, news: make([]news, 1)}, {index: 3, news: make([]news, 1)}}}
	taken := b.take()
	b.sent(taken[2])
	if index := b.dropFinished().Index; index != 1 {
		t.Errorf("with the second unsent, the progress is %d", index)
	}
	b.sent(taken[1])
	if index := b.dropFinished().Index; index != 3 || len(b.take()) > 0 {
		t.Errorf("in the end it is %d", index)
	}
}

func TestJobsStayInTheStateWhileTheirMailIsUnsent(t *testing.T) {
	c := newCluster(t)
	o := New(Config{Program: "/bin/true"}, c.View, hclog.NewNullLogger())
	for age, want := range map[time.Duration]uint64{time.Minute: c.View().MailProgress().Index, 2 * staleAfter: math.MaxUint64} {
		o.backlog.batches = []*batch{{index: 9, found: time.Now().Add(-age)}}
		if got := o.KeepFrom(); got != want {
			t.Errorf("with mail that is %v old, jobs stay from index %d", age, got)
		}
	}
	o.backlog.batches = nil
	if got := o.KeepFrom(); got != math.MaxUint64 {
		t.Errorf("without mail, jobs stay from index %d", got)
	}
}

func TestNewLeaderSendsWhatItHasKept(t *testing.T) {
	dir := t.TempDir()
	program, sent := filepath.Join(dir, "mail"), filepath.Join(dir, "sent")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho $SLURM_JOB_ID >>"+sent+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	o := New(Config{Program: program, Timeout: time.Minute}, c.View, hclog.NewNullLogger())
	o.every = time.Millisecond
	o.backlog.collect(c.View, time.Now())
	c.startWithMail()
	o.backlog.collect(c.View, time.Now())
	c.apply(core.RecordMail{Index: c.View().Index()})
	unsent := c.startWithMail()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var recorded uint64
	o.Record = func(_ context.Context, progress core.RecordMail) error {
		recorded = progress.Index
		cancel()
		return nil
	}
	if err := o.Run(ctx); err != nil {
		t.Fatal(err)
	}
	ids, _ := os.ReadFile(sent)
	if strings.TrimSpace(string(ids)) != unsent.String() || recorded != c.View().Job(unsent).ModifyIndex {
		t.Errorf("it has sent the mail of %q, and recorded %d", ids, recorded)
	}
}
