package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

func expect[T any](t *testing.T, what string, got, want T, options ...cmp.Option) {
	t.Helper()
	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// ranOn returns a request whose times count from epoch.
func ranOn(nodes string, cpus uint32, submit, start, run time.Duration) Request {
	part := &core.Submission{Spec: core.JobSpec{Name: "job", User: "ann", Nodes: 1, Tasks: 1, CPUsPerTask: cpus}, Payload: BatchPayload()}
	execution := Execution{Time: run, Started: epoch.Add(start), Nodes: nodes, CPUs: uint64(cpus)}
	return Request{Submit: epoch.Add(submit), Parts: []*core.Submission{part}, Runs: []Execution{execution}}
}

// steady returns jobs that arrive at an interval, and each wait and run for the same times.
func steady(jobs int, interval, wait, run time.Duration) *Workload {
	w := &Workload{Start: epoch}
	for i := range jobs {
		at := time.Duration(i) * interval
		w.Requests = append(w.Requests, ranOn("", 1, at, at+wait, run))
	}
	return w
}

func TestEffortFollowsTheRecord(t *testing.T) {
	nodes := []Nodes{{Count: 10, Capacity: core.Resources{CPUs: 4}}}
	w := steady(5, week, 14*day, 7*day)
	w.Requests[0].Submit = epoch.Add(-day)
	w.Requests[1].Runs[0] = Execution{Time: 28 * day, CPUs: 1, Background: true}
	want := Effort{Jobs: 5, Events: 8, Span: 4 * week, Rows: 10 + 2, medianRun: week, turnover: 56 * day / 5}
	expect(t, "five weeks", w.Effort(nodes), want, cmp.AllowUnexported(Effort{}))
	expect(t, "the span of jobs that come at once", steady(80, 0, 0, week).Effort(nodes).Span, 2*week)
	expect(t, "the rows of a long queue", steady(30_000, time.Second, week, time.Second).Effort(nodes).Rows, 10+maxPendingRows)
	expect(t, "the cycles", []int{want.Cycles(0), want.Cycles(week), want.Cycles(time.Hour)}, []int{8, 5, 8})
}

func TestTimeStepSuitsTheWorkload(t *testing.T) {
	month := Effort{Events: 600_000, Span: 30 * day, Rows: 17, medianRun: 2 * time.Minute, turnover: 100 * time.Minute}
	for name, c := range map[string]struct {
		change func(*Effort)
		want   time.Duration
	}{
		"a busy month":     {change: func(*Effort) {}, want: time.Minute},
		"a small cluster":  {change: func(e *Effort) { e.Rows = 16 }},
		"short jobs":       {change: func(e *Effort) { e.medianRun-- }, want: 30 * time.Second},
		"a quick turnover": {change: func(e *Effort) { e.turnover = 49 * time.Minute }, want: 15 * time.Second},
		"no saving":        {change: func(e *Effort) { e.medianRun = 19 * time.Second }},
		"the least step":   {change: func(e *Effort) { e.medianRun, e.Span = 10*time.Second, day }, want: 5 * time.Second},
		"rare events":      {change: func(e *Effort) { e.Span = 365 * day }},
	} {
		effort := month
		c.change(&effort)
		expect(t, name, effort.TimeStep(), c.want)
	}
}

func TestTimeStepKeepsTheMeanRunTimeAndAddsNoWait(t *testing.T) {
	w, policy := steady(300, 3*time.Hour+7*time.Second, 0, 80*time.Second), backfill(t, "")
	config := Config{Nodes: []Nodes{{Count: 1, Capacity: core.Resources{CPUs: 1, MemoryMiB: 1}}}, Policy: policy, Fallback: policy, TimeStep: time.Minute}
	got, err := Replay(t.Context(), w, config)
	if err != nil {
		t.Fatal(err)
	}
	ends := map[time.Duration]int{}
	for _, outcome := range got.Outcomes {
		ends[outcome.End]++
	}
	if short, long := ends[time.Minute], ends[2*time.Minute]; short+long != 300 || long < 98 || long > 102 || got.Wait.Most != 0 {
		t.Errorf("the run times are %v, and the longest wait %v", ends, got.Wait.Most)
	}
}

func TestReuseGapIsThatOfJobsThatWaitedForTheirNodes(t *testing.T) {
	chain := func(gaps ...time.Duration) *Workload {
		w, free := &Workload{Start: epoch}, time.Duration(0)
		for _, gap := range gaps {
			w.Requests = append(w.Requests, ranOn("n[1-2]", 1, 0, free+gap, day))
			free += gap + day
		}
		return w
	}
	times := func(n int, gap time.Duration) []time.Duration { return slices.Repeat([]time.Duration{gap}, n) }
	expect(t, "too few", chain(times(20, time.Second)...).ReuseGap(), 0)
	expect(t, "just enough", chain(times(21, time.Second)...).ReuseGap(), time.Second)
	mixed := chain(slices.Concat(times(11, time.Second), times(10, 4*time.Second), times(9, 5*time.Second), times(50, time.Hour))...)
	expect(t, "beside longer waits", mixed.ReuseGap(), 2500*time.Millisecond)
	for i := range mixed.Requests {
		run := &mixed.Requests[i].Runs[0]
		run.Eligible = run.Started
	}
	expect(t, "of jobs that were not yet eligible", mixed.ReuseGap(), 0)
}

func TestPaceKeepsNodesForTheReuseGap(t *testing.T) {
	policy := backfill(t, "")
	config := Config{
		Nodes: []Nodes{{Count: 1, Capacity: core.Resources{CPUs: 1, MemoryMiB: 1}}}, Policy: policy, Fallback: policy, Pace: &Pace{ReuseGap: time.Second},
	}
	got, err := Replay(t.Context(), steady(3, 0, 0, week), config)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, "the waits", got.Waits, []time.Duration{0, week + time.Second, 2 * (week + time.Second)})
}

func TestArrayLimitDelaysEligibility(t *testing.T) {
	r := ranOn("", 1, 0, 0, 0)
	r.Array, r.MaxAtOnce, r.Runs = true, 2, nil
	for _, days := range [][2]time.Duration{{15, 1}, {1, 20}, {1, 9}, {12, 2}, {0, 0}} {
		r.Runs = append(r.Runs, Execution{Started: epoch.Add(days[0] * day), Time: days[1] * day, Eligible: epoch.Add(day / 2)})
	}
	r.Runs[4] = Execution{}
	waits, outcomes := (&Workload{Requests: []Request{r}}).RecordedOutcomes()
	expect(t, "the waits", waits, []time.Duration{15 * day, day, day, 12 * day, NeverStarted})
	expect(t, "the outcomes", outcomes, []Outcome{
		{Fate: FateFinished, Eligible: 14 * day, End: 16 * day},
		{Fate: FateFinished, Eligible: day / 2, End: 21 * day},
		{Fate: FateFinished, Eligible: day / 2, End: 10 * day},
		{Fate: FateFinished, Eligible: 10 * day, End: 14 * day},
		{},
	})
}

func TestCheckFindsAJobThatIsNotAccountedFor(t *testing.T) {
	w := steady(2, week, 0, day)
	for name, c := range map[string]struct {
		jobs  int
		waits []time.Duration
		fates []Fate
		valid bool
	}{
		"finished and refused": {jobs: 1, waits: []time.Duration{0, Refused}, fates: []Fate{FateFinished, FateRefused}, valid: true},
		"killed":               {jobs: 1, waits: []time.Duration{0, NeverStarted}, fates: []Fate{FateKilled, FateKilled}, valid: true},
		"not started":          {waits: []time.Duration{NeverStarted, NeverStarted}, fates: []Fate{FateWaiting, FateCancelled}, valid: true},
		"no fate":              {jobs: 1, waits: []time.Duration{0, NeverStarted}, fates: []Fate{FateFinished, 0}},
		"finished unstarted":   {jobs: 1, waits: []time.Duration{0, NeverStarted}, fates: []Fate{FateFinished, FateFinished}},
		"refused with a wait":  {jobs: 2, waits: []time.Duration{0, 0}, fates: []Fate{FateFinished, FateRefused}},
		"killed and refused":   {jobs: 1, waits: []time.Duration{0, Refused}, fates: []Fate{FateFinished, FateKilled}},
		"waiting with a wait":  {jobs: 2, waits: []time.Duration{0, 0}, fates: []Fate{FateFinished, FateWaiting}},
		"another total":        {jobs: 1, waits: []time.Duration{0, 0}, fates: []Fate{FateFinished, FateFinished}},
		"too few":              {jobs: 1, waits: []time.Duration{0}, fates: []Fate{FateFinished}},
		"too many":             {jobs: 2, waits: []time.Duration{0, 0, 0}, fates: []Fate{FateFinished, FateFinished, FateFinished}},
	} {
		run := &Replayed{Result: Result{Jobs: c.jobs}, Waits: c.waits}
		for _, fate := range c.fates {
			run.Outcomes = append(run.Outcomes, Outcome{Fate: fate})
		}
		expect(t, name, run.Check(w) == nil, c.valid)
	}
}

func TestRemovedNodesGetTheSizesOfTheirJobs(t *testing.T) {
	nodes := []Nodes{
		{Count: 1, Capacity: core.Resources{CPUs: 4, MemoryMiB: 50, Gres: "gpu:1"}},
		{Count: 1, Capacity: core.Resources{CPUs: 16, MemoryMiB: 100}},
		{Count: 1, Capacity: core.Resources{CPUs: 8, MemoryMiB: 70}},
	}
	w := &Workload{Start: epoch, Requests: []Request{
		ranOn("n1", 1, 0, 0, day),
		ranOn("old1", 3, 0, 0, week),
		ranOn("old2", 8, 0, 0, week), ranOn("old2", 8, 0, week, week), // one after the other
		ranOn("old3", 12, 0, 0, 2*week), ranOn("old3", 12, 0, week, day), // at once
		ranOn("old4", 1, 0, 0, day),
	}}
	w.Requests[6].Runs[0].Partition = "gone"
	restored := w.RestoreNodes(nodes, []Identity{{Name: "n1"}})
	expect(t, "the nodes", restored, []Nodes{nodes[2], nodes[2], {Count: 1, Capacity: core.Resources{CPUs: 24, MemoryMiB: 100}}, nodes[2]})
	expect(t, "the drains", w.Outages, []core.Outage{{Node: "old1", Start: epoch.Add(week)}, {Node: "old2", Start: epoch.Add(2 * week)}})
	spec := core.ClusterSpec{Partitions: []core.Partition{{Name: "a", Default: true, Nodes: "n1,old1"}, {Name: "b", Nodes: "n1"}, {Name: "gone"}}}
	w.listRemovedNodes(&spec)
	expect(t, "the partitions", fmt.Sprint(spec.Partitions[0].Nodes, spec.Partitions[1].Nodes, spec.Partitions[2].Nodes), "n1,old[1-3]n1")
}
