package comparison

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/simulation"
)

func idsOf(jobs []JobWaits) []string { return view.List(jobs, func(j JobWaits) string { return j.ID }) }

func TestJobHasItsMeanWaitOfTheRunsThatStartedIt(t *testing.T) {
	w := weekly("ann bob", 2*week)
	w.Requests[0].Runs[0].Partition = "main"
	in := &Input{
		Workload:  w,
		Simulated: *sideOf("old", "0 r, 600k r, w r"),
		Changed:   sideOf("new", "100 5k, 200 r, 900 r"),
	}
	expect(t, "the jobs", slices.Collect(in.Jobs()), []JobWaits{
		{
			ID: "1", User: "ann", Account: "of-ann", Partition: "main", CPUs: 4, Submit: monday,
			RecordedSeconds: new(hours(336)), SimulatedSeconds: new(hours(300)), ChangedSeconds: new(hours(400)),
			FinishedRuns: 1, ChangedFinishedRuns: new(3),
		},
		{
			ID: "2", User: "bob", Account: "of-bob", CPUs: 4, Submit: monday.Add(week),
			ChangedSeconds: new(hours(5)), ChangedFinishedRuns: new(0),
		},
	})
}

func TestElementsCountSinglyComponentsTogetherAndBackgroundJobsNot(t *testing.T) {
	w := weekly("ann ann ann")
	w.Requests[0].Runs[0].Background = true
	w.Requests[1].Array = true
	w.Requests[1].Runs = []simulation.Execution{{ID: 2, Index: 7, CPUs: 1}, {ID: 2, Index: 9, CPUs: 2}}
	w.Requests[2].Runs = []simulation.Execution{{ID: 3, CPUs: 4}, {ID: 3, CPUs: 16}}
	in := &Input{Workload: w, Simulated: *sideOf("old", "10 20 30 40")}
	var got []string
	for j := range in.Jobs() {
		got = append(got, fmt.Sprintf("%s: %d CPUs, %s", j.ID, j.CPUs, optionalDuration(j.SimulatedSeconds)))
	}
	expect(t, "the jobs", got, []string{"2_7: 1 CPUs, 20.0 h", "2_9: 2 CPUs, 30.0 h", "3: 20 CPUs, 40.0 h"})
}

func TestJobsStopWithTheirReader(t *testing.T) {
	in := &Input{Workload: weekly("ann bob"), Simulated: *sideOf("old", "5 5")}
	for j := range in.Jobs() {
		expect(t, "the first job", j.User, "ann")
		break
	}
}

func TestRecordedStartBeforeTheSubmissionIsNoWait(t *testing.T) {
	in := &Input{Workload: weekly("ann"), Simulated: *sideOf("old", "5")}
	in.Workload.Requests[0].Runs[0].Started = monday.Add(-hour)
	expect(t, "the wait", slices.Collect(in.Jobs())[0].RecordedSeconds, new(0.0))
}

func TestLossesAreTheTenLargestWithEqualOnesInOrderOfSubmission(t *testing.T) {
	w := weekly(strings.Repeat("ann ", 12))
	r := compare(w, strings.Repeat("5 ", 12), "10 300 300 900 20 30 40 50 60 70 80 6")
	expect(t, "the losses", idsOf(r.Losses), []string{"4", "2", "3", "11", "10", "9", "8", "7", "6", "5"})
}

func TestShorterWaitIsAGainUnlessTheJobEndsWorse(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		gains, losses int
	}{
		"ends sooner":             {before: "400, 400", after: "100, 100", gains: 1},
		"ends at the same time":   {before: "400, 400", after: "100+300, 100+300", gains: 1},
		"ends later":              {before: "400, 400", after: "100+301, 100+301"},
		"finishes in fewer runs":  {before: "400, 400", after: "100, 100k"},
		"finishes in more runs":   {before: "400, 400k", after: "300, 300", gains: 1},
		"waits as long":           {before: "400, 400", after: "400, 400"},
		"waits longer":            {before: "400, 400", after: "401, 401", losses: 1},
		"starts only in baseline": {before: "400, 400", after: "r, r"},
		"starts only when new":    {before: "r, r", after: "400, 400"},
	} {
		r := compare(weekly("ann"), c.before, c.after)
		expect(t, name+": gains and losses", []int{len(r.Gains), len(r.Losses)}, []int{c.gains, c.losses})
	}
}

func TestWorkOfAJobThatHadNotEndedCountsIfTheSidesDiffer(t *testing.T) {
	w := weekly("ann bob")
	w.Requests[0].Runs[0].Started, w.Requests[0].Runs[0].Background = time.Time{}, true
	expect(t, "the jobs without a difference", compare(w, "9 5, 7 5", "7 3, 9 3").All.Jobs, 1)
	for _, later := range []string{"9 3, 9 3", "1+8 3, 1+8 3"} {
		ann := compare(w, "1 3, 1 3", later).Users[0]
		expect(t, "a later end", append(ann.Notes(), ann.Outcome), []string{"completion +8.0 h", "loses"})
	}

	r := compare(w, "w 3, w 3, w 3", "1 5, 1 5, 1 5")
	expect(t, "the users", []string{r.Users[0].Name, r.Users[0].Outcome, r.Users[1].Outcome}, []string{"ann", "gains", "loses"})
	expect(t, "the unfinished and the missing jobs", []int{r.Unfinished, r.Missing()}, []int{1, 0})
	expect(t, "the outcome of a refusal", compare(w, "1 3, 1 3", "r 3, r 3").Users[0].Outcome, "loses")
}

func TestJobThatWasPreemptedForGoodNeverFinishes(t *testing.T) {
	w := weekly("ann bob")
	w.Requests[0].Runs[0].Preempted = true
	r := compare(w, "1k 3, 1k 3", "1 3, 1 3")
	expect(t, "the fates", r.All.Changed.Runs[0], Fates{Finished: 1, Killed: 1})
	expect(t, "the lost work", []float64{r.All.Simulated.LostCPUHours, r.All.Changed.LostCPUHours}, []float64{96, 96})
	expect(t, "the doubt", strings.HasPrefix(r.Conclusion[0], "The record has 1 job that preemption ended for good."), true)
}

func TestUserWhoLosesIsNamedIfNoAccountDoes(t *testing.T) {
	w := weekly("ann bob cy")
	w.Requests[1].Parts[0].Spec.Account = "of-ann"
	const want = "It changes nothing for any account beyond chance. But it is worse for 1 user (ann)."
	expect(t, "the verdict", compare(w, "3 3 3, 3 3 3", "5 1 3, 5 1 3").winnersAndLosers(), want)
}

func TestJobThatItsUserHadCancelledIsNamedApart(t *testing.T) {
	w := weekly("ann bob")
	run := &w.Requests[0].Runs[0]
	run.Started, run.Background, run.Cancel = time.Time{}, true, monday.Add(hour)
	r := compare(w, "c 3, c 3", "1k 5, 1k 5")
	expect(t, "the jobs", []int{r.All.Jobs, r.Withdrawn.Started, r.Withdrawn.Refused}, []int{1, 1, 0})
	expect(t, "the refused ones", compare(w, "c 3, c 3", "r 3, r 3").Withdrawn.Refused, 1)
	expect(t, "the blocked ones", compare(w, "1k 3, 1k 3", "c 3, c 3").Withdrawn.Blocked, 1)
	expect(t, "a difference by chance", compare(w, "c 3, 1k 3", "1k 3, 1k 3").Withdrawn, nil)
}

func TestLossOfAJobThatRanAtTheStartCountsButNotItsWait(t *testing.T) {
	w := weekly("ann bob")
	earlier := &w.Requests[0].Runs[0]
	earlier.Started, earlier.Background = monday.Add(-hour), true
	expect(t, "the jobs without a loss", compare(w, "9 5", "9 3").All.Jobs, 1)

	r := compare(w, "9 5, 9 5, 9 5", "1k 3, 1k 3, 1k 3")
	expect(t, "the fates", r.All.Changed.Runs[0], Fates{Finished: 1, Killed: 1})
	expect(t, "the lost hours", r.All.Changed.LostCPUHours, 8)
	expect(t, "the mean wait", r.All.Changed.MeanSeconds, hours(3))
	expect(t, "the jobs that did not start", r.All.Changed.NotStarted, 0)
	expect(t, "the first user, who loses", []string{r.Users[0].Name, r.Users[0].Outcome}, []string{"ann", "loses"})
}
