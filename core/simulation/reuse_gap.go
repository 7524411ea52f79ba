package simulation

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	// maxReuseGap is the longest gap that an epilog and a scheduler's delay explain.
	maxReuseGap = 5 * time.Minute

	// minReuseSamples is the least number of gaps whose mean is used.
	minReuseSamples = 20
)

// ReuseGap measures from the record how long a node stays unused between a job's end and the start of one that was
// waiting for it. It is 0 if the record does not tell.
//
// A waiting job may also have been kept by a limit or by the backfill interval. So the mean is that of the short gaps.
func (w *Workload) ReuseGap() time.Duration {
	gaps := w.reuseGaps()
	if len(gaps) < minReuseSamples {
		return 0
	}
	slices.Sort(gaps)
	longest := 2*gaps[len(gaps)/4] + clockSlack
	var sum, count time.Duration
	for _, gap := range gaps {
		if gap <= longest {
			sum += gap
			count++
		}
	}
	return (sum / count).Round(100 * time.Millisecond)
}

// reuseGaps returns for each job that has waited the time since the last end on its nodes.
func (w *Workload) reuseGaps() (gaps []time.Duration) {
	ends := map[string][]time.Time{}
	for _, run := range w.executions() {
		names, _ := core.ExpandHosts(run.Nodes) // an invalid list names no node
		for _, name := range names {
			if !run.Started.IsZero() && run.Time > 0 {
				ends[name] = append(ends[name], run.Started.Add(run.Time))
			}
		}
	}
	for _, times := range ends {
		slices.SortFunc(times, time.Time.Compare)
	}
	for r, run := range w.Jobs() {
		var last time.Time
		names, _ := core.ExpandHosts(run.Nodes)
		for _, name := range names {
			later, _ := slices.BinarySearchFunc(ends[name], run.Started.Add(1), time.Time.Compare)
			if later > 0 && ends[name][later-1].After(last) {
				last = ends[name][later-1]
			}
		}
		wasWaiting := last.After(r.Submit) && last.After(run.Eligible)
		if gap := run.Started.Sub(last); wasWaiting && gap <= maxReuseGap {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}
