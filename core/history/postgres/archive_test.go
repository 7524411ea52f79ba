package postgres

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func open(t testing.TB, s *postgrestest.Server) *Archive {
	a, err := Open(Config{DSN: s.DSN(), Cluster: "prod", Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// replica is a state with a history of its own, which sees the same entries as others do.
type replica struct {
	*state.Store
	*history.History
}

func newReplica(t testing.TB) *replica {
	h, err := history.Open(filepath.Join(t.TempDir(), history.FileName), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	r := &replica{state.New(), h}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- h.Run(ctx, r.View) }()
	go func() { ended <- h.Mend(ctx, func() []history.Other { return nil }) }()
	t.Cleanup(func() {
		cancel()
		<-ended
		<-ended
		h.Close()
	})
	return r
}

// endJobs has n more jobs submitted and cancelled on all replicas.
func endJobs(t testing.TB, n int, replicas ...*replica) {
	t.Helper()
	first := replicas[0].View()
	submit, end := core.SubmitJobs{RequestKey: fmt.Sprint(first.Index())}, core.CancelJobs{By: "ada"}
	for i := range n {
		spec := core.JobSpec{Name: "job", User: "ada", Account: "physics", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1}
		submit.Jobs = append(submit.Jobs, core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}})
		end.Refs = append(end.Refs, core.JobRef{ID: first.NextJob() + core.JobID(i)})
	}
	apply := func(command core.Command) (result core.Result) {
		data, err := wire.EncodeCommand(command)
		if err != nil {
			t.Fatal(err)
		}
		index := replicas[0].View().Index() + 1
		for _, r := range replicas {
			results, err := r.Apply(index, time.Unix(1_800_000_000+int64(index), 0), [][]byte{data})
			if err == nil {
				result = results[0]
				err, _ = result.(error)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		return result
	}
	apply(submit)
	for next := new(core.SelectionCursor); next != nil; next = apply(end).(core.Controlled).Next {
		end.From = *next
	}
}

// lead copies a replica's history until the returned function is called.
func lead(a *Archive, r *replica) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- a.Run(ctx, "c0ffee", r) }()
	return func() {
		cancel()
		<-ended
	}
}

// wantJobs waits until the database has the jobs from 1 to n, each once.
func wantJobs(t testing.TB, a *Archive, n int) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for {
		jobs, _, err := a.Query(t.Context(), history.Filter{})
		if err == nil && len(jobs) >= n {
			slices.SortFunc(jobs, func(a, b *core.Job) int { return int(a.ID) - int(b.ID) })
			for i, job := range jobs {
				if job.ID != core.JobID(i+1) {
					t.Fatalf("row %d is job %d: one is lost or doubled", i+1, job.ID)
				}
			}
			if len(jobs) > n {
				t.Fatalf("there are %d rows of %d jobs", len(jobs), n)
			}
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("after 30 s there are %d rows of %d jobs (%v); the archive says %q", len(jobs), n, err, a.Trouble())
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestNoRowIsLostOrDoubled(t *testing.T) {
	testenv.Slow(t)
	s := postgrestest.New(t)
	first, second := newReplica(t), newReplica(t)
	a, b := open(t, s), open(t, s)
	stop := lead(a, first)
	endJobs(t, 3*batchRows, first, second)
	s.Kill() // somewhere in the middle
	endJobs(t, 100, first, second)
	s.Start()
	wantJobs(t, a, 3*batchRows+100)

	// Both lead for a while, as after a cut network, and the second has no history from the
	// first but its own.
	stopSecond := lead(b, second)
	endJobs(t, 2*batchRows, first, second)
	stop()
	endJobs(t, 100, first, second)
	wantJobs(t, b, 5*batchRows+200)
	stopSecond()
	if mark, err := b.Mark(t.Context(), "c0ffee"); err != nil || len(mark) == 0 {
		t.Errorf("the mark is %x (%v)", mark, err)
	}
	checkFilters(t, b, second)
}

// checkFilters holds the answers of the database to those of the embedded history.
func checkFilters(t *testing.T, a *Archive, r *replica) {
	for _, filter := range []history.Filter{
		{Limit: 5},
		{IDs: []core.JobID{7, 8}},
		{Users: []string{"ada"}, Accounts: []string{"physics"}, States: []core.JobState{core.JobCancelled}, Limit: 3},
		{Users: []string{"bob"}},
		{Nodes: []string{"n1"}},
		{Since: time.Unix(1_900_000_000, 0)},
		{Until: time.Unix(1_700_000_000, 0), Attempts: true},
	} {
		want, wantMore, err := r.Query(filter)
		if err != nil {
			t.Fatal(err)
		}
		got, more, err := a.Query(t.Context(), filter)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(core.IndexSet{})); err != nil || more != wantMore || diff != "" {
			t.Errorf("%+v: more %v, %v (-history +database):\n%s", filter, more, err, diff)
		}
	}
}

func TestDatabaseThatIsAwayStopsNobody(t *testing.T) {
	a, err := Open(Config{DSN: "host=" + t.TempDir() + "," + t.TempDir(), Cluster: "prod", Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	stop := lead(a, newReplica(t))
	defer stop()
	for a.Trouble() == "" {
		time.Sleep(time.Millisecond)
	}
	if said := a.Trouble(); strings.ContainsAny(said, "\n\t") {
		t.Errorf("the trouble is no line of `rowel status`: %q", said)
	}
	if _, _, err := a.Query(t.Context(), history.Filter{}); core.KindOf(err) != core.Unavailable {
		t.Errorf("a question gives %v", err)
	}
}

func TestOpenRefusesADSNThatIsNone(t *testing.T) {
	if _, err := Open(Config{DSN: "postgres://rowel:secret@db:port/x"}); core.KindOf(err) != core.Invalid {
		t.Errorf("it gives %v", err)
	}
}

func TestTextIsFitForPostgreSQL(t *testing.T) {
	if got := text("a\x00b\xff"); got != "a\uFFFDb\uFFFD" {
		t.Errorf("it is %q", got)
	}
}
