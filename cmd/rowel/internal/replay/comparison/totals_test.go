package comparison

import "testing"

func TestTotalsAreMeansOfTheRuns(t *testing.T) {
	side := sideOf("old", "5, 5")
	side.Runs[0].Makespan = 2 * week
	side.Runs[0].Busy = 8 * week.Seconds() // half of 8 CPUs
	side.Runs[0].Preemptions = 3
	side.Runs[0].GPUs.Allocation = 0.1
	side.Runs[1].Makespan = 4 * week
	side.Runs[1].Busy = 32 * week.Seconds() // all of them
	expect(t, "the totals", side.totals(), Totals{
		Utilisation:     0.75,
		Preemptions:     1.5,
		MakespanSeconds: (3 * week).Seconds(),
		GPUAllocation:   0.05,
	})
}

func TestTotalsLeaveOutFiguresThatAreZeroOnAllShownSides(t *testing.T) {
	r := compare(weekly("ann"), "r", "r")
	r.Totals.Utilisation = 0.756
	r.ChangedTotals.Preemptions = 1.5
	r.ChangedTotals.GPUAllocation = 0.052
	expect(t, "with the change", r.totalsRows(true)[:5], []totalsRow{
		{Title: "jobs refused", Simulated: "1", Changed: "1"},
		{Title: "preemptions", Simulated: "0", Changed: "1.5"},
		{Title: "utilisation", Simulated: "76%", Changed: "0%"},
		{Title: "GPU allocation", Simulated: "0%", Changed: "5.2%"},
		{Title: "wait from eligibility, mean", Simulated: "-", Changed: "-"},
	})
	expect(t, "without it", r.totalsRows(false)[:2], []totalsRow{
		{Title: "jobs refused", Simulated: "1"},
		{Title: "utilisation", Simulated: "76%"},
	})
}
