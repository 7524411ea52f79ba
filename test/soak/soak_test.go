package main

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestMain(m *testing.M) {
	if os.Getenv(optionsVariable) != "" {
		main()
		return
	}
	m.Run()
}

// Timing targets are not checked: they depend on the machine.
func TestTinyRunLosesNoJob(t *testing.T) {
	testenv.Slow(t)
	testenv.Root(t, "create namespaces")
	r, err := isolate(t.Context(), options{
		Rowel: testenv.Binary(t), Nodes: 20, Jobs: 400, Turnover: 20, Duration: 2 * time.Second, Environment: 16 << 10,
		RaftTimeout: 2 * time.Second, Trials: 1, Trial: time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	if r.Faults != 0 || r.Finished == 0 || r.Elections < 2 || r.ResumeSeconds == 0 || r.PeakRSS == 0 || r.Disk == 0 ||
		r.HeldLoad+r.FailedLoad != 20 || r.SnapshotBytes == 0 || r.StandbyMemory == 0 || r.LeaderCPU == 0 {
		t.Errorf("result: %+v", r)
	}
}

func TestLedgerCountsFaults(t *testing.T) {
	w := newWorkload(options{Environment: 100})
	l := newLedger(w)
	launch := func(id uint64, environment []string) {
		job := &wire.Job{Id: id, Spec: &wire.JobSpec{Name: "7"}}
		l.launched(&node{}, &wire.Launch{Job: job, Payload: &wire.Payload{Environment: environment}})
	}
	for want, event := range []func(){
		func() { l.submitted([]core.JobID{1, 2}); launch(1, w.environment(7)) },
		func() { launch(1, w.environment(7)) },
		func() { launch(2, w.environment(8)) },
		func() { l.submitted([]core.JobID{2}) },
		func() { l.missing(1) },
	} {
		if event(); l.faults.Load() != int64(want) {
			t.Fatalf("%d faults after event %d", l.faults.Load(), want)
		}
	}
}

func TestPercentilesLeaveOutOnlyTheFailoverWindow(t *testing.T) {
	var l latencies
	killed := time.Now()
	l.add(killed.Add(-time.Minute), time.Millisecond)
	l.add(killed.Add(-time.Second), 3*time.Second)
	l.add(killed.Add(time.Second), 2*time.Second)
	l.add(killed.Add(resumeTarget), time.Second)
	if got, want := l.summary(killed), (latency{Median: 1, P99: 1000, Failover: 3000}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTableReportsGrowthAndMisses(t *testing.T) {
	var table strings.Builder
	err := printTable(&table, []*result{{ResumeSeconds: 2}, {ResumeSeconds: 6}})
	if want := "| 2.0 | 6.0 **missed** | 3.00 times | at most 5 |"; err == nil || !strings.Contains(table.String(), want) {
		t.Errorf("error %v, or no %q in:\n%s", err, want, &table)
	}
	err = printTable(&table, []*result{{ResumeSeconds: 6, Options: options{Baseline: true}}, {ResumeSeconds: 2}})
	if want := "| 6.0 | 2.0 | 0.33 times |"; err != nil || !strings.Contains(table.String(), want) {
		t.Errorf("beside a baseline: error %v, or no %q in:\n%s", err, want, &table)
	}
}

func TestLatencyFailsARunOnlyIfNoLoadHolds(t *testing.T) {
	for r, fails := range map[*result]bool{
		{Faults: 1}:     true,
		{NodesDown: 1}:  true,
		{FailedLoad: 3}: true,
		{Faults: 1, Options: options{FailoverOnly: true}}:          true,
		{FailedLoad: 3, Options: options{Baseline: true}}:          false,
		{HeldLoad: 50, FailedLoad: 100, Submit: latency{P99: 300}}: false,
	} {
		if err := printTable(io.Discard, []*result{r}); (err != nil) != fails {
			t.Errorf("error %v for %+v", err, r)
		}
	}
}

func TestSearchWidensAndThenBisects(t *testing.T) {
	for _, c := range []struct{ held, failed, want float64 }{{0, 0, 100}, {200, 0, 400}, {0, 50, 25}, {100, 400, 200}} {
		if got := nextTurnover(100, c.held, c.failed); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
