package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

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
	expect(t, "after longer waits",
		chain(slices.Concat(times(11, time.Minute), times(20, time.Second))...).ReuseGap(), time.Second)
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

func TestCutKeepsTheJobsThatReachIntoThePeriod(t *testing.T) {
	recorded := func() *Workload {
		return workloadOf(
			testJob{user: "over", started: day, run: 6 * day},
			testJob{user: "running", started: day, run: week},
			testJob{user: "pending", started: week, run: day},
			testJob{user: "first", submit: week},
			testJob{user: "late", submit: 3 * week},
		)
	}
	measured := func(w *Workload) map[string]bool {
		users := map[string]bool{}
		for r, run := range w.Jobs() {
			users[r.Parts[0].Spec.User] = !run.Background
		}
		return users
	}
	w := recorded()
	w.Cut(onDay(7), onDay(21))
	expect(t, "the jobs", measured(w), map[string]bool{"running": false, "pending": true, "first": true})
	expect(t, "the start", w.Start, onDay(7))
	expect(t, "the measured and the other jobs", []int{w.Measured(), w.LeftOut}, []int{2, 1})
	expectGap(t, "cut", w, ranAtStart, 1)

	w = recorded()
	w.Cut(time.Time{}, time.Time{})
	expect(t, "without bounds", w, recorded(), unexported)
}

func TestSiteNamesAreDroppedFromCopies(t *testing.T) {
	site := core.Terms{
		Constraint: "a", Prefer: "b", NodeList: "n1", Exclude: "n2", Reservation: "r", Licenses: "sim:1", WCKey: "kept",
	}
	w := workloadOf(testJob{terms: site, indices: []uint32{1, 2}}, testJob{}, testJob{})
	shared, plain := w.Requests[0].Parts[0], w.Requests[2].Parts[0]
	w.Requests[1].Parts[0] = shared
	w.DropSiteNames()
	expect(t, "the terms", *w.Requests[0].Parts[0].Spec.Terms, core.Terms{WCKey: "kept"})
	expect(t, "the original", *shared.Spec.Terms, site)
	expect(t, "the copy is shared", w.Requests[1].Parts[0] == w.Requests[0].Parts[0], true)
	expect(t, "an unchanged part stays", w.Requests[2].Parts[0] == plain, true)
	const gap = "constraints, node lists, licenses or reservations are dropped because there is no specification"
	expectGap(t, "dropped", w, gap, 3)
}

func TestWorkloadAdaptsEachFractionOfASharedRequest(t *testing.T) {
	w := gpuTrace("gpu:1", "gpu:1", "gpu:1").Workload(nil, nil)
	w.Requests[0].Runs[0].MilliGPU, w.Requests[1].Runs[0].MilliGPU = 300, 750
	w.AdaptGres(gpuNodes("gpu:1,shard:4"))
	var got []core.Gres
	for part := range w.parts() {
		got = append(got, part.Spec.Gres)
	}
	expect(t, "the requests", got, []core.Gres{"shard:2", "shard:3", "gpu:1"})
	expectGap(t, "adapted", w, "requests for part of a GPU rounded up to whole shards", 1)
}

func TestRecordedOutcomeKeepsItsTimesInOrder(t *testing.T) {
	wait, outcome := (&Execution{Started: onDay(6), Eligible: onDay(5), Time: week}).recordedOutcome(onDay(7))
	expect(t, "a start before the submission", wait, 0)
	expect(t, "its outcome", outcome, Outcome{Fate: FateFinished, End: week})
	_, outcome = (&Execution{Started: onDay(7), Eligible: onDay(8)}).recordedOutcome(epoch)
	expect(t, "eligibility after the start", outcome.Eligible, week)
}

func TestPresenceIsTheTimeWithinTheSpan(t *testing.T) {
	for name, c := range map[string]struct {
		job              testJob
		pending, running time.Duration
	}{
		"within": {
			job:     testJob{submit: 8 * day, started: 10 * day, run: 3 * day},
			pending: 2 * day,
			running: 3 * day,
		},
		"from before":   {job: testJob{started: day, run: week}, running: day},
		"beyond":        {job: testJob{started: 20 * day, run: week}, pending: 13 * day, running: day},
		"unknown start": {job: testJob{submit: week, run: week}, running: week},
		"cancelled":     {job: testJob{background: true, run: week, cancel: 9 * day}, pending: 2 * day},
		"still pending": {job: testJob{background: true, run: week}, pending: 2 * week},
		"still running": {job: testJob{background: true, run: week, started: 8 * day}, pending: day, running: week},
		"array": {
			job:     testJob{started: 8 * day, run: day, indices: []uint32{1, 2}},
			pending: day,
			running: 2 * day,
		},
	} {
		pending, running := (&Workload{Start: onDay(7)}).presence(c.job.request(), 2*week)
		expect(t, name, []float64{pending, running}, []float64{c.pending.Seconds(), c.running.Seconds()})
	}
}

func TestEffortOfDegenerateWorkloadsIsFinite(t *testing.T) {
	expect(t, "no jobs and no nodes", workloadOf().Effort(nil), Effort{Span: time.Second}, unexported)
	w := workloadOf(testJob{run: 3 * week}, testJob{run: week}, testJob{run: day}, testJob{submit: week, run: 2 * day})
	nodes := func(cpus uint32) []Nodes { return []Nodes{{Count: 1, Capacity: core.Resources{CPUs: cpus}}} }
	expect(t, "the median of unsorted runs", w.Effort(nodes(100)).medianRun, week)
	expect(t, "the rows of running jobs", w.Effort(nodes(100)).Rows, 1+2)
	expect(t, "the rows without CPUs", w.Effort(nodes(0)).Rows, 1)
	expect(t, "the span without CPUs", w.Effort(nodes(0)).Span, 31*day)
	const century = 36500 * day
	endless := workloadOf(testJob{run: century}, testJob{run: century}, testJob{run: century})
	expect(t, "the span of centuries", endless.Effort(nodes(1)).Span, (hanging / 2).Truncate(time.Second))
}

func TestTimeStepBeginsAtItsBounds(t *testing.T) {
	e := Effort{Events: 1000, Rows: longReplay / 1000, Span: 499 * time.Minute, medianRun: week, turnover: week}
	expect(t, "the step", e.TimeStep(), time.Minute)
}

func TestReuseGapIsSinceTheLastEndOnAnyNodeOfAJob(t *testing.T) {
	w := workloadOf(
		testJob{nodes: "n1", started: 3 * week, run: day, submit: 3 * week}, // it did not wait
		testJob{nodes: "n1", started: day, run: 6 * day},
		testJob{nodes: "n2", started: day, run: day},
		testJob{nodes: "n2", started: week + time.Minute, submit: week}, // it took no time
		testJob{nodes: "n[1-2]", started: week + maxReuseGap, run: day},
		testJob{nodes: "n1", started: 8*day + 2*maxReuseGap, submit: 8*day + maxReuseGap, run: day},
	)
	expect(t, "the gaps", w.reuseGaps(), []time.Duration{maxReuseGap})
}

func TestTallyListsTheLargestFirst(t *testing.T) {
	var tally Tally
	tally.Add("b", 1)
	tally.Add("a", 1)
	tally.Add("c", 2)
	expect(t, "the list", tally.List(), []Count{{Text: "c", Jobs: 2}, {Text: "a", Jobs: 1}, {Text: "b", Jobs: 1}})
}

func TestWorkloadsIteratorsStopWhenAsked(t *testing.T) {
	w, yielded := workloadOf(testJob{}, testJob{}), 0
	stop := func() bool {
		yielded++
		return false
	}
	w.Jobs()(func(*Request, *Execution) bool { return stop() })
	w.executions()(func(*core.Submission, *Execution) bool { return stop() })
	w.parts()(func(*core.Submission) bool { return stop() })
	(&Trace{Jobs: []Job{{Next: &Job{}}, {}}}).requests()(func(*Job) bool { return stop() })
	expect(t, "the values of all four", yielded, 4)
}

func TestCheckNeedsAWaitAndAnOutcomeForEachJob(t *testing.T) {
	w := workloadOf(testJob{})
	expectError(t, (&Replayed{Waits: waits{0}}).Check(w), "has no outcome")
	expectError(t, (&Replayed{Outcomes: []Outcome{{Fate: FateFinished}}}).Check(w), "has no outcome")
}
