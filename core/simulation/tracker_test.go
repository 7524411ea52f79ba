package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestEachJobGetsItsFate(t *testing.T) {
	spare := testJob{partition: "spare", cpus: 8, run: 2 * week}
	urgent := testJob{user: "bob", cpus: 8, submit: week, run: day}
	prompt := Outcome{Fate: FateFinished, End: day}
	for name, c := range map[string]struct {
		spec        string
		jobs        []testJob
		waits       waits
		outcomes    []Outcome
		busy        time.Duration // of all CPUs together
		preemptions int
	}{
		"runs until its limit": {
			jobs:     []testJob{{limit: week, run: week}},
			waits:    waits{0},
			outcomes: []Outcome{{Fate: FateFinished, End: week}},
			busy:     week,
		},
		"outlives its limit as in Slurm": {
			jobs:     []testJob{{limit: week, run: week + timeoutSlack}},
			waits:    waits{0},
			outcomes: []Outcome{{Fate: FateFinished, End: week}},
			busy:     week,
		},
		"killed after the time over its limit": {
			spec:  `jobs { over_time_limit = "24h" }`,
			jobs:  []testJob{{cpus: 2, limit: 6 * day, run: 2 * week}, {limit: 6 * day, run: 6*day + hour}},
			waits: waits{0, 0},
			outcomes: []Outcome{
				{Fate: FateKilled, End: week, LostCPUSeconds: 2 * week.Seconds()},
				{Fate: FateFinished, End: 6*day + hour},
			},
			busy: 2*week + 6*day + hour,
		},
		"refused": {
			jobs:     []testJob{{partition: "gone", indices: []uint32{1, 2}}},
			waits:    waits{Refused, Refused},
			outcomes: []Outcome{{Fate: FateRefused}, {Fate: FateRefused}},
		},
		"held": {
			jobs:     []testJob{{held: true}, {held: true, indices: []uint32{1, 2}}},
			waits:    waits{NeverStarted, NeverStarted, NeverStarted},
			outcomes: []Outcome{{Fate: FateWaiting}, {Fate: FateWaiting}, {Fate: FateWaiting}},
		},
		"cancelled while pending": {
			jobs:     []testJob{{held: true, submit: day, cancel: week}, {held: true, submit: week, cancel: day}},
			waits:    waits{NeverStarted, NeverStarted},
			outcomes: []Outcome{{Fate: FateCancelled, End: 6 * day}, {Fate: FateCancelled}},
		},
		"started before it was cancelled": {
			jobs:     []testJob{{cpus: 2, run: 2 * week, cancel: week, background: true}},
			waits:    waits{NeverStarted},
			outcomes: []Outcome{{Fate: FateKilled, End: week, LostCPUSeconds: 2 * week.Seconds()}},
			busy:     2 * week,
		},
		"array whose dependency fails": {
			jobs: []testJob{
				{run: day, fails: true},
				{indices: []uint32{1, 2}, after: dependsOn(core.AfterOK, 0), terms: core.Terms{EndIfInvalid: true}},
			},
			waits:    waits{0, NeverStarted, NeverStarted},
			outcomes: []Outcome{prompt, {Fate: FateCancelled}, {Fate: FateCancelled}},
			busy:     day,
		},
		"eligible at its begin time": {
			jobs:  []testJob{{cpus: 8, run: 2 * week}, {submit: day, begin: week, run: day}},
			waits: waits{0, 13 * day},
			outcomes: []Outcome{
				{Fate: FateFinished, End: 2 * week}, {Fate: FateFinished, Eligible: 6 * day, End: 2 * week},
			},
			busy: 16*week + day,
		},
		"eligible after its dependency": {
			jobs:     []testJob{{run: day}, {run: week, after: dependsOn(core.AfterOK, 0)}},
			waits:    waits{0, day},
			outcomes: []Outcome{prompt, {Fate: FateFinished, Eligible: day, End: 8 * day}},
			busy:     8 * day,
		},
		"eligible under its array's limit": {
			jobs:     []testJob{{run: day}, {run: day, indices: []uint32{3, 4, 9}, maxAtOnce: 2}},
			waits:    waits{0, 0, 0, day},
			outcomes: []Outcome{prompt, prompt, prompt, {Fate: FateFinished, Eligible: day, End: 2 * day}},
			busy:     4 * day,
		},
		"preempted and requeued": {
			spec:        preemption("requeue", "requeue = true"),
			jobs:        []testJob{spare, urgent},
			waits:       waits{8 * day, 0},
			outcomes:    []Outcome{{Fate: FateFinished, End: 22 * day, LostCPUSeconds: 8 * week.Seconds()}, prompt},
			busy:        8 * 15 * day,
			preemptions: 1,
		},
		"preempted after its grace time": {
			spec:  preemption("cancel", `grace_time = "1h"`),
			jobs:  []testJob{spare, urgent},
			waits: waits{0, hour},
			outcomes: []Outcome{
				{Fate: FateKilled, End: week + hour, LostCPUSeconds: 8 * (week + hour).Seconds()},
				{Fate: FateFinished, End: day + hour},
			},
			busy:        8 * day,
			preemptions: 1,
		},
		"preempted after its minimum run time": {
			spec:  preemption("cancel", `min_run_time = "192h"`),
			jobs:  []testJob{spare, urgent},
			waits: waits{0, day},
			outcomes: []Outcome{
				{Fate: FateKilled, End: 8 * day, LostCPUSeconds: 8 * 8 * day.Seconds()},
				{Fate: FateFinished, End: 2 * day},
			},
			busy:        8 * day,
			preemptions: 1,
		},
		"suspended": {
			spec:        preemption("suspend"),
			jobs:        []testJob{spare, urgent},
			waits:       waits{0, 0},
			outcomes:    []Outcome{{Fate: FateFinished, End: 15 * day}, prompt},
			busy:        8 * 15 * day,
			preemptions: 1,
		},
		"cancelled after a suspension": {
			spec:        preemption("suspend"),
			jobs:        []testJob{{partition: "spare", cpus: 8, run: 2 * week, cancel: 9 * day}, urgent},
			waits:       waits{NeverStarted, 0},
			outcomes:    []Outcome{{Fate: FateKilled, End: 9 * day, LostCPUSeconds: 8 * 8 * day.Seconds()}, prompt},
			busy:        8 * 9 * day,
			preemptions: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := replay(t, workloadOf(c.jobs...), siteOf(t, c.spec))
			expect(t, "the waits", got.Waits, c.waits)
			expect(t, "the outcomes", got.Outcomes, c.outcomes)
			expect(t, "the CPU seconds", got.Busy, c.busy.Seconds())
			expect(t, "the preemptions", got.Preemptions, c.preemptions)
		})
	}
}

func TestTimeLimitCutsAJobShortOnlyBeyondWhatTheRecordExplains(t *testing.T) {
	for name, c := range map[string]struct {
		job     testJob
		allowed time.Duration
		want    bool
	}{
		"no limit":                {job: testJob{run: week}},
		"a default that suffices": {job: testJob{run: week}, allowed: week},
		"a shorter default":       {job: testJob{run: week + 1}, allowed: week, want: true},
		"it timed out":            {job: testJob{run: week + timeoutSlack, fails: true}, allowed: week},
		"its own limit":           {job: testJob{run: week + timeoutSlack, limit: week}, allowed: week},
		"beyond its own limit":    {job: testJob{run: week + timeoutSlack + 1, limit: week}, allowed: week, want: true},
		"a lowered limit":         {job: testJob{run: week + 1, limit: 2 * week}, allowed: week, want: true},
	} {
		r := c.job.request()
		expect(t, name, isCutShort(r, &r.Runs[0], c.allowed), c.want)
	}
}

func TestJobsExitAsRecorded(t *testing.T) {
	type exit struct {
		State core.JobState
		Code  int32
	}
	s := begun(t, workloadOf(
		testJob{run: week},
		testJob{run: week, limit: week, fails: true},
		testJob{run: week + time.Minute, limit: week, fails: true},
		testJob{run: week + time.Minute, limit: week},
	), siteOf(t, ""))
	must(t, s.schedule(t.Context()))
	must(t, s.advance(t.Context(), week))
	var got []exit
	for _, a := range s.arrivals.all {
		record := s.store.View().Job(a.id)
		got = append(got, exit{State: record.State, Code: record.ExitCode})
	}
	expect(t, "the exits", got, []exit{
		{State: core.JobCompleted}, {State: core.JobFailed, Code: 1}, {State: core.JobTimeout}, {State: core.JobCompleted},
	})
}

func TestStateForgetsFinishedJobsInBatches(t *testing.T) {
	w := workloadOf(testJob{run: day}, testJob{run: 2 * day}, testJob{run: 3 * day}, testJob{run: 4 * day})
	s := begun(t, w, siteOf(t, ""))
	must(t, s.schedule(t.Context()))
	s.over = forgetEvery - 3
	var kept []int
	for range 4 {
		must(t, s.advance(t.Context(), s.ends.next()))
		records := 0
		for range s.store.View().JobsModifiedSince(0) {
			records++
		}
		kept = append(kept, records)
	}
	expect(t, "the records after each end", kept, []int{4, 4, 2, 2})
}

func TestProgressCountsTheMeasuredJobsThatAreOver(t *testing.T) {
	var heard []int
	site := siteOf(t, "")
	site.Progress = func(jobs int) { heard = append(heard, jobs) }
	replay(t, workloadOf(testJob{run: day}, testJob{run: week, background: true}, testJob{run: 2 * week}), site)
	expect(t, "the progress", heard, []int{1, 1, 2})
}

func TestElementsAreCancelledOneByOne(t *testing.T) {
	w := workloadOf(testJob{cpus: 8, run: week, indices: []uint32{1, 2, 3}})
	w.Requests[0].Runs[1].Cancel = onDay(1)
	expect(t, "the waits", replay(t, w, siteOf(t, "")).Waits, waits{0, NeverStarted, week})
}

func TestTrackerKeepsNothingOfJobsThatAreOver(t *testing.T) {
	failed := core.Terms{EndIfInvalid: true}
	s := begun(t, workloadOf(
		testJob{partition: "spare", cpus: 8, run: week, fails: true},
		testJob{submit: day, run: day, indices: []uint32{1, 2}},
		testJob{submit: day, indices: []uint32{1, 2}, after: dependsOn(core.AfterOK, 0), terms: failed},
		testJob{submit: day, held: true, cancel: week},
	), siteWith(t, preemption("cancel", `grace_time = "1h"`), Operations{}))
	runUntil(t, s, 2*week)
	expect(t, "the jobs that are over", s.over, 6)
	left := map[string]int{
		"jobs": len(s.jobs), "arrays": len(s.arrays), "elements": s.elements, "victims": len(s.victims),
		"cancellations": len(s.cancellations), "attempts": len(s.ops.jobs), "busy CPUs": int(s.account.busy),
	}
	for what, count := range left {
		expect(t, "the "+what, count, 0)
	}
}

func TestJobThatRanAtTheStartRepeatsItsWholeRunAfterARequeue(t *testing.T) {
	w := workloadOf(
		testJob{partition: "spare", cpus: 8, started: day, run: 2 * week, nodes: "n[1-2]", background: true},
		testJob{cpus: 8, submit: 8 * day, run: day},
	)
	w.Start = onDay(7)
	expect(t, "its end", replay(t, w, siteOf(t, preemption("requeue", "requeue = true"))).Outcomes[0].End, 23*day)
}

func TestComponentsEndAtTheirOwnTimes(t *testing.T) {
	site := siteOf(t, preemption("cancel"))
	site.Nodes[0].Count = 3
	part := func(run time.Duration) testJob { return testJob{partition: "spare", cpus: 4, run: run} }
	whole := part(3 * week)
	whole.components = []testJob{part(week), part(2 * week)}
	expect(t, "the waits of two others",
		replay(t, workloadOf(whole, part(9*week), part(day)), site).Waits, waits{0, week, 2 * week})

	got := replay(t, workloadOf(whole, testJob{cpus: 12, submit: day, run: 4 * week}), site)
	expect(t, "its outcome after a preemption", got.Outcomes[0],
		Outcome{Fate: FateKilled, End: day, LostCPUSeconds: 12 * day.Seconds()})
}
