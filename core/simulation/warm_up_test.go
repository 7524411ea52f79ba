package simulation

import (
	"testing"
	"time"
)

func TestChangeLeavesTheJobsOfTheStartRunning(t *testing.T) {
	const both = `nodes = "n[1-2]"`
	for name, changed := range map[string]string{
		"lower maximum": mainPartition(both+"\n"+`max_time = "4h"`) + block(`qos "normal"`),
		"fewer jobs":    mainPartition(both) + block(`qos "normal"`, limits("per_user { jobs = 1 }")),
		"shorter QOS":   mainPartition(both) + block(`qos "normal"`, limits(`per_job { wall = "4h" }`)),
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

func TestChangeThatRemovesThePartitionOfARunningJobRefusesIt(t *testing.T) {
	old := testJob{partition: "old", submit: -2 * hour, started: -hour, nodes: "n2", run: day}
	w := exempted(t, workloadOf(old, testJob{}), siteOf(t, mainPartition("")+block(`partition "old"`)))
	expect(t, "the fates", fatesOf(replay(t, w, siteOf(t, mainPartition(""))).Outcomes), []Fate{FateRefused, FateFinished})
}
