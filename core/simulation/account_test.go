package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// The period begins after a week. A job from before it has both nodes for a week more, and then the others start.
func TestTotalsCountOnlyThePeriodAndTheMeasuredJobs(t *testing.T) {
	w := workloadOf(
		testJob{user: "old", cpus: 8, started: day, run: 13 * day, nodes: "n[1-2]", background: true},
		testJob{user: "bob", submit: week, run: week, components: []testJob{{user: "bob", cpus: 2, run: 2 * week}}},
		testJob{user: "ann", submit: week, cpus: 3, run: week},
		testJob{user: "cy", submit: 2 * week, run: time.Second},
		testJob{submit: 2 * week, partition: "gone"},
		testJob{submit: 2 * week, partition: "gone", background: true},
		testJob{submit: 2 * week, held: true, cancel: 9 * week, background: true},
	)
	w.Start = onDay(7)
	site := siteOf(t, "")
	site.Name = "baseline"
	got := replay(t, w, site)
	users := []User{
		{Name: "ann", Jobs: 1, CPUSeconds: 3 * week.Seconds(), Wait: week, Slowdown: 2},
		{Name: "bob", Jobs: 1, CPUSeconds: 3 * week.Seconds(), Wait: week, Slowdown: 2},
		{Name: "cy", Jobs: 1, CPUSeconds: 1, Slowdown: 1},
	}
	expect(t, "the result", got.Result, Result{
		Policy: "baseline", Jobs: 3, Unfit: 1, Makespan: 2 * week, CPUs: 8, Busy: (8+3+3)*week.Seconds() + 1,
		Wait:     Spread{Mean: 2 * week / 3, Median: week, P95: week, P99: week, Most: week},
		Slowdown: 5.0 / 3, Fairness: 5.0 * 5 / (3 * 9), Users: users,

		Heterogeneous:     1,
		HeterogeneousWait: Spread{Mean: week, Median: week, P95: week, P99: week, Most: week},
	}, nearly, cmpopts.IgnoreFields(Result{}, "Cycles", "PolicyTime", "Curve"))
	expect(t, "the utilisation", got.Utilisation(), got.Busy/(8*2*week.Seconds()), nearly)
	expect(t, "cycles and their time are counted", got.Cycles > 0 && got.PolicyTime > 0, true)
}

func TestResultWithoutJobsHasNoUndefinedFigures(t *testing.T) {
	got := replay(t, workloadOf(), siteOf(t, ""))
	expect(t, "the result", got.Result, Result{Policy: got.Policy, CPUs: 8, Fairness: 1}, unexported)
	expect(t, "the utilisation", got.Utilisation(), 0)
}

func TestSpreadHasTheNearestRanks(t *testing.T) {
	var all []time.Duration
	for days := time.Duration(200); days > 0; days-- {
		all = append(all, days*day)
	}
	want := Spread{Mean: 201 * day / 2, Median: 100 * day, P95: 190 * day, P99: 198 * day, Most: 200 * day}
	expect(t, "the spread", spreadOf(all), want)
}

func TestRefusalsOfOneCauseShareAMessage(t *testing.T) {
	w := workloadOf(testJob{}, testJob{partition: "first"}, testJob{partition: "second"}, testJob{limit: week})
	got := replay(t, w, siteOf(t, mainPartition(`max_time = "1h"`)))
	expect(t, "the refusals", len(got.Refusals), 3)
	expect(t, "the first names its partition", strings.Contains(got.Refusals[1], "first"), true)
	expect(t, "the second", got.Refusals[2], got.Refusals[1])
	expect(t, "another cause has its own", got.Refusals[3] != got.Refusals[1], true)
	expect(t, "those by rules", got.RefusedByRules, nil, equateEmpty)
}

func TestJobsThatNeverStartAreCountedByReason(t *testing.T) {
	array := testJob{qos: "free", held: true, indices: []uint32{1, 2, 3}}
	w := workloadOf(
		array,
		testJob{qos: "free", held: true},
		testJob{qos: "free", held: true, background: true},
		testJob{qos: "q", partition: "off", indices: []uint32{1, 2}},
		testJob{qos: "q"},
		testJob{qos: "q", background: true},
	)
	w.Requests[0].Runs[2].Background = true
	got := replay(t, w, siteOf(t, twoSubmitted+`partition "off" { state = "down" }`))
	for i := range got.Stuck {
		got.Stuck[i].Text, _, _ = strings.Cut(got.Stuck[i].Text, ":")
	}
	expect(t, "the reasons", got.Stuck, []Count{
		{Text: core.ReasonJobHeldUser.String(), Jobs: 3},
		{Text: core.ReasonPartitionDown.String(), Jobs: 2},
		{Text: "a limit on submitted jobs never left room for them", Jobs: 1},
	})
	expect(t, "the total", got.Unfit, 6)
}

func TestOnlySomeStuckJobsAreExamined(t *testing.T) {
	w := workloadOf()
	for range maxExplained + 2 {
		w.Requests = append(w.Requests, *testJob{held: true}.request())
	}
	expect(t, "the rest", replay(t, w, siteOf(t, "")).Stuck[1:], []Count{{Text: "not examined", Jobs: 2}})
}

func TestCurveHasTheMeansOfItsSteps(t *testing.T) {
	const second = time.Second
	got := replay(t, workloadOf(
		testJob{cpus: 8, run: 2500 * time.Millisecond},
		testJob{cpus: 2, submit: second, run: 1500 * time.Millisecond},
		testJob{cpus: 4, submit: 5 * second, run: second},
	), siteOf(t, "")).Curve
	expect(t, "the step", got.Step, second)
	expect(t, "the busy CPUs", got.Busy, []float64{8, 8, 5, 2, 0, 4})
	expect(t, "the pending jobs", got.Queued, []float64{0, 1, 0.5, 0, 0, 0})
}

func TestSecondFateIsAnInconsistency(t *testing.T) {
	a := account{outcomes: make([]Outcome, 1)}
	a.setFate(0, FateKilled)
	expect(t, "inconsistent after one", a.inconsistent != nil, false)
	a.setFate(0, FateFinished)
	expect(t, "inconsistent after two", a.inconsistent != nil, true)
}

func TestSlowdownOfAShortJobIsBounded(t *testing.T) {
	const second = time.Second
	got := replay(t, workloadOf(testJob{cpus: 8, run: 99 * second}, testJob{run: second}), siteOf(t, ""))
	expect(t, "the user's mean", got.Users[0].Slowdown, (1+100/slowdownBound.Seconds())/2)
}

func TestMakespanEndsWithTheLastJobThatRanOrIsMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		job  testJob
		want time.Duration
	}{
		"background job":    {job: testJob{submit: week, run: week, background: true}, want: week},
		"cancelled job":     {job: testJob{submit: week, held: true, cancel: 3 * week}, want: 2 * week},
		"before the period": {job: testJob{cancel: day}},
	} {
		w := workloadOf(c.job)
		w.Start = onDay(7)
		expect(t, name, replay(t, w, siteOf(t, "")).Makespan, c.want)
	}
}

func TestFallbackDecidesWhenThePolicyFails(t *testing.T) {
	testenv.Slow(t)
	site := siteOf(t, "")
	site.Policy = loadPolicy(t, testguest.Module(t, "test/testdata/policies/lie"), "")
	got := replay(t, workloadOf(testJob{cpus: 8, run: week}, testJob{cpus: 8}), site)
	expect(t, "the waits", got.Waits, waits{0, week})
	expect(t, "the fallbacks are counted", got.Fallbacks > 0, true)
	expect(t, "the fuel is counted", got.Fuel > 0, true)
}
