package comparison

import "testing"

func TestMeansBesideEachOtherHaveTheSameJobs(t *testing.T) {
	r := New(&Input{
		Workload:  weekly("ann ann ann ann ann", 11*hour, 21*hour, 31*hour, 241*hour, 501*hour),
		Simulated: *sideOf("old", "3 5 13 101 w, 5 9 17 201 7"),
		Changed:   sideOf("new", "2 4k 12-6 r 9, 2 8 12+2 c 9"),
	})
	spread := func(mean, median, p95, least, highest float64) *Spread {
		return &Spread{
			MeanSeconds: hours(mean), MedianSeconds: hours(median), P95Seconds: hours(p95), LeastSeconds: hours(least), HighestSeconds: hours(highest),
		}
	}
	expect(t, "all jobs", r.All, Group{
		Name: "all jobs", Jobs: 5, CPUHours: 480, Compared: 3, Outcome: chance,
		sure: certainties{finished: mayBe, work: mayBe, lost: mayBe, wait: mayBe, completion: mayBe},
		Recorded: &Waits{
			MeanSeconds: hours(76), LeastSeconds: hours(76), HighestSeconds: hours(76), LongestSeconds: hours(501),
			FromEligibility: spread(20, 20, 30, 20, 20), CompletionSeconds: new(hours(45)), FinishedCPUHours: 480,
		},
		Simulated: Waits{
			MeanSeconds: hours(44.25), LeastSeconds: hours(30.5), HighestSeconds: hours(58), LongestSeconds: hours(101), NotStarted: 1,
			FromEligibility: spread(23.0/3, 6, 14, 6, 28.0/3), CompletionSeconds: new(hours(33.5)), FinishedCPUHours: 432,
			Runs: []Fates{{Finished: 4, Waiting: 1}, {Finished: 5}},
		},
		Changed: &Waits{
			MeanSeconds: hours(7.25), LeastSeconds: hours(6.75), HighestSeconds: hours(7.75), LongestSeconds: hours(12), NotStarted: 1,
			FromEligibility: spread(17.0/3, 5, 11, 5, 19.0/3), CompletionSeconds: new(hours(31.5)), FinishedCPUHours: 336, LostCPUHours: 7,
			Runs: []Fates{{Finished: 3, Killed: 1, Refused: 1}, {Finished: 4, Cancelled: 1}},
		},
		Change: &Change{Seconds: hours(-2), BeyondChance: new(false), EligibleSeconds: hours(-2), CompletionSeconds: hours(-2)},
	})
	expect(t, "the fidelity", r.Fidelity, &Fidelity{
		Jobs: 4, Recorded: *spread(75, 20, 240, 75, 75), Simulated: *spread(43.25, 6, 150, 29.5, 57), Far: true,
	})
	expect(t, "the conclusion", r.Conclusion, []string{
		"The replay is far from the record: the mean wait was 3.1 d, and is 43.2 h in the replay. " +
			"That distance is no forecast of Rowel's waits, so treat all waits here as rough.",
		"The baseline does not start 1 of the 5 jobs. Their load is missing, and the means leave them out.",
		"With only 2 runs of each side, one chance difference in 3 is marked as beyond chance. Use --runs 5 before you decide.",
		"Under new, 1 fewer job finishes, 96 fewer CPU hours of work finish, 7 more CPU hours are lost and the mean wait changes by -2.0 h, " +
			"which may be chance. It changes nothing for any user beyond chance.",
	})
	expect(t, "the distance", r.Fidelity.Distance(), "42%")
	expect(t, "the stuck jobs", r.Acceptance.NeverStarted, []Count{{Text: "Resources", Jobs: 1}})
	expect(t, "the refusals", r.ChangedAcceptance.Refusals, []Refusal{{Message: "too long", Submissions: 1, FirstJob: "4"}})
	expect(t, "the totals", r.totalsRows(true)[:7], []totalsRow{
		{Title: "jobs finished", Simulated: "4 to 5", Changed: "3 to 4"},
		{Title: "jobs killed", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs refused", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs cancelled", Simulated: "0", Changed: "0 to 1"},
		{Title: "jobs still pending", Simulated: "0 to 1", Changed: "0"},
		{Title: "CPU hours finished", Simulated: "432", Changed: "336"},
		{Title: "CPU hours lost", Simulated: "0", Changed: "7"},
	})
}

const mayBe = ", which may be chance"

func TestJobThatStartsAtOnceCountsInTheMean(t *testing.T) {
	waits := New(&Input{Workload: weekly("ann ann"), Simulated: *sideOf("old", "0 672")}).All.Simulated
	expect(t, "the mean wait", waits.MeanSeconds, (2 * week).Seconds())
	expect(t, "the jobs that did not start", waits.NotStarted, 0)
}
