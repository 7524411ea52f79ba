package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestChangeLeavesTheJobsOfTheStartRunning(t *testing.T) {
	const both = `nodes = "n[1-2]"`
	for name, changed := range map[string]string{
		"lower maximum": mainPartition(both+"\n"+`max_time = "4h"`) + block(`qos "normal"`),
		"fewer jobs":    mainPartition(both) + block(`qos "normal"`, limits("per_user { jobs = 1 }")),
		"shorter QOS":   mainPartition(both) + block(`qos "normal"`, "deny_on_limit = true", limits(`per_job { wall = "4h" }`)),
		"moved node":    mainPartition(`nodes = "n1"`) + block(`partition "new"`, `nodes = "n2"`) + block(`qos "normal"`),
	} {
		running := func(node string, run time.Duration) testJob {
			return testJob{user: "bob", qos: "normal", cpus: 4, submit: -2 * hour, started: -hour, nodes: node, run: run, limit: day}
		}
		first, second := running("n2", 20*hour), running("n1", 10*hour)
		later := testJob{user: "cy", qos: "normal", submit: day, limit: day}
		w := workloadOf(first, second, testJob{qos: "normal", cpus: 4, limit: hour}, later)
		exempted(t, w, siteOf(t, mainPartition(both)+block(`qos "normal"`)))
		got := replay(t, w, siteOf(t, changed))
		expect(t, name+": the wait behind them", got.Waits[2], 9*hour)
		isShorter := name == "lower maximum" || name == "shorter QOS"
		expect(t, name+": a later job is refused", got.Outcomes[3].Fate == FateRefused, isShorter)
	}
}

func TestChangeLeavesAJobOfTheStartRunningWhoseNodesAreUnknown(t *testing.T) {
	running := testJob{cpus: 8, submit: -2 * hour, started: -hour, run: 10 * hour, limit: day, background: true}
	queued := testJob{cpus: 8, submit: -hour, run: hour, limit: hour}
	w := exempted(t, workloadOf(running, queued, testJob{limit: hour}), siteOf(t, mainPartition("")))
	got := replay(t, w, siteOf(t, mainPartition(`max_time = "4h"`)))
	expect(t, "its fate", got.Outcomes[0].Fate, FateFinished)
	expect(t, "the wait behind it", got.Waits[1], 10*hour)
}

func TestStartFollowsFromTheEndAndTheRunTime(t *testing.T) {
	h := historyOf(Record{ID: 1, Ran: true, State: core.JobCompleted, Elapsed: hour, Ended: onDay(1)})
	for _, run := range h.Rebuild(nil).Jobs() {
		expect(t, "the start", run.Started, onDay(1).Add(-hour))
	}
}

func TestChangeThatRemovesThePartitionOfARunningJobRefusesIt(t *testing.T) {
	old := testJob{partition: "old", submit: -2 * hour, started: -hour, nodes: "n2", run: day}
	w := exempted(t, workloadOf(old, testJob{}), siteOf(t, mainPartition("")+block(`partition "old"`)))
	expect(t, "the fates", fatesOf(replay(t, w, siteOf(t, mainPartition(""))).Outcomes), []Fate{FateRefused, FateFinished})
}

func TestDependentOfAJobOfTheStartSharesItsPreemption(t *testing.T) {
	const high = `partition "high" { tier = 2 }` + "\n"
	running := testJob{cpus: 8, submit: -2 * hour, started: -hour, nodes: "n[1-2]", run: day, background: true}
	w := workloadOf(running, testJob{after: dependsOn(core.AfterOK, 0)}, testJob{partition: "high", cpus: 8, submit: hour})
	exempted(t, w, siteOf(t, mainPartition("")+high))
	got := replay(t, w, siteOf(t, mainPartition(`preempt = "cancel"`)+high))
	expect(t, "the fates", fatesOf(got.Outcomes), []Fate{FateKilled, FateWaiting, FateFinished})
}

func TestAttemptAfterTheStartKeepsTheDefaultsOfItsSubmission(t *testing.T) {
	h := History{Since: epoch.Add(hour), Records: []*Record{
		attempt(1, 0, 0, 90*time.Minute, core.JobRequeued),
		attempt(1, 90*time.Minute, 90*time.Minute, hour, core.JobCompleted),
	}}
	for _, r := range h.Records {
		r.Request, r.Submitted, r.Nodes = testJob{limit: 2 * hour}.submission(), testJob{}.submission(), "n1"
	}
	w := exempted(t, h.Rebuild(nil), siteOf(t, mainPartition(`time_limit = "2h"`)))
	got := replay(t, w, siteOf(t, mainPartition(`time_limit = "30m"`)))
	expect(t, "the fates", fatesOf(got.Outcomes), []Fate{FateFinished, FateFinished})
}

func TestBudgetDoesNotKeepAJobOfTheStartFromItsNodes(t *testing.T) {
	running := testJob{account: "lab", cpus: 8, submit: -2 * hour, started: -hour, nodes: "n[1-2]", run: 3 * hour, background: true}
	site := siteOf(t, block(`account "other"`)+block(`account "lab"`, limits(`budget_minutes = "cpu=1000000"`)))
	got := replay(t, workloadOf(running, testJob{account: "other"}), site)
	expect(t, "the wait behind it", got.Waits[1], 2*hour)
}

func TestEarlierJobsWithoutStartTimesAreNotPendingAtTheStart(t *testing.T) {
	h := historyOf(
		Record{ID: 1, Ran: true, State: core.JobCompleted, Elapsed: hour},
		Record{ID: 2, Ran: true, State: core.JobCompleted, Elapsed: week},
		Record{ID: 3, Ran: true, State: core.JobCompleted, Elapsed: hour, Submit: onDay(2)},
	)
	h.Since = onDay(1)
	measured := map[core.JobID]bool{}
	for _, run := range h.Rebuild(nil).Jobs() {
		measured[run.ID] = !run.Background
	}
	expect(t, "the jobs whose waits count", measured, map[core.JobID]bool{2: false, 3: true})
}
