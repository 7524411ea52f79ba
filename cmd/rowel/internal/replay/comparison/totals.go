package comparison

import (
	"fmt"
	"slices"
)

// totalsRow is one figure of all jobs, formatted for the baseline and for the change.
type totalsRow struct{ Title, Simulated, Changed string }

// totalsRows returns the figures of all jobs. It leaves out the counts that are 0 in all runs.
func (r *Report) totalsRows(withChange bool) (rows []totalsRow) {
	add := func(title string, of func(*Waits, *Totals) string) {
		row := totalsRow{Title: title, Simulated: of(&r.All.Simulated, &r.Totals)}
		if withChange {
			row.Changed = of(r.All.Changed, r.ChangedTotals)
		}
		if !isNothing(row.Simulated) || !isNothing(row.Changed) {
			rows = append(rows, row)
		}
	}
	addCount := func(title string, of func(Fates) int) {
		add(title, func(w *Waits, _ *Totals) string { return w.countRange(of) })
	}
	addCount("jobs finished", func(f Fates) int { return f.Finished })
	addCount("jobs killed", func(f Fates) int { return f.Killed })
	addCount("jobs refused", func(f Fates) int { return f.Refused })
	addCount("jobs cancelled", func(f Fates) int { return f.Cancelled })
	addCount("jobs still pending", func(f Fates) int { return f.Waiting })
	add("CPU hours finished", func(w *Waits, _ *Totals) string { return amount(w.FinishedCPUHours) })
	add("CPU hours lost", func(w *Waits, _ *Totals) string { return amount(w.LostCPUHours) })
	add("preemptions", func(_ *Waits, t *Totals) string { return amount(t.Preemptions) })
	add("utilisation", func(_ *Waits, t *Totals) string { return percent(t.Utilisation) })
	add("GPU allocation", func(_ *Waits, t *Totals) string { return percent(t.GPUAllocation) })
	add("wait from eligibility, mean", func(w *Waits, _ *Totals) string { return w.Mean() })
	add("wait from eligibility, median", func(w *Waits, _ *Totals) string { return w.Median() })
	add("wait from eligibility, p95", func(w *Waits, _ *Totals) string { return w.P95() })
	add("time to completion, mean", func(w *Waits, _ *Totals) string { return w.Completion() })
	add("end of the last job", func(_ *Waits, t *Totals) string { return shortDuration(t.MakespanSeconds) })
	return rows
}

func isNothing(cell string) bool { return cell == "" || cell == "0" || cell == "0%" }

// countRange formats one of the counts of Fates, as a range if the runs differ.
func (w *Waits) countRange(of func(Fates) int) string {
	var counts []int
	for _, run := range w.Runs {
		counts = append(counts, of(run))
	}
	if least, most := slices.Min(counts), slices.Max(counts); least != most {
		return fmt.Sprintf("%d to %d", least, most)
	}
	return fmt.Sprint(counts[0])
}

// Finished formats the number of finished jobs.
func (w *Waits) Finished() string { return w.countRange(func(f Fates) int { return f.Finished }) }

// Mean formats the mean wait from eligibility. As in the next methods, w may be nil.
func (w *Waits) Mean() string { return w.format(func(s *Spread) float64 { return s.MeanSeconds }) }

// Median formats the median wait from eligibility.
func (w *Waits) Median() string { return w.format(func(s *Spread) float64 { return s.MedianSeconds }) }

// P95 formats the 95th percentile of the waits from eligibility.
func (w *Waits) P95() string { return w.format(func(s *Spread) float64 { return s.P95Seconds }) }

func (w *Waits) format(figure func(*Spread) float64) string {
	if w == nil || w.FromEligibility == nil {
		return "-"
	}
	return shortDuration(figure(w.FromEligibility))
}

// Completion formats the mean time to completion.
func (w *Waits) Completion() string { return optionalDuration(w.CompletionSeconds) }
