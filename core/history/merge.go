package history

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Merge joins records of the history with those that the state still has, in the order
// of Query: what has not ended first, then the newest end. Where both have a job's
// attempt the live record counts.
func Merge(fromHistory, live []*core.Job) []*core.Job {
	known := Known(live)
	merged := slices.Clone(live)
	for _, job := range fromHistory {
		if !known(job) {
			merged = append(merged, job)
		}
	}
	slices.SortFunc(merged, newestFirst)
	return merged
}

// Known returns what reports whether a record is of the same attempt as one of jobs.
func Known(jobs []*core.Job) func(*core.Job) bool {
	type attempt struct {
		id     core.JobID
		number uint32
	}
	known := make(map[attempt]bool, len(jobs))
	for _, job := range jobs {
		known[attempt{job.ID, AttemptOf(job)}] = true
	}
	return func(job *core.Job) bool { return known[attempt{job.ID, AttemptOf(job)}] && job.Imported() == "" }
}
