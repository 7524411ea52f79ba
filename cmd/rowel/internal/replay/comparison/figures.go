package comparison

import (
	"math"
	"slices"

	"github.com/rowelhq/rowel/core/simulation"
)

// Waits is what some jobs get under one configuration, or got in the record. Its first members count from submission.
type Waits struct {
	MeanSeconds    float64 `json:"mean_seconds"`         // mean wait of the jobs that started in every run, averaged over the runs
	LeastSeconds   float64 `json:"least_mean_seconds"`   // the lowest mean wait of a run
	HighestSeconds float64 `json:"highest_mean_seconds"` // the highest
	LongestSeconds float64 `json:"longest_seconds"`      // longest wait of the first run
	NotStarted     int     `json:"not_started"`          // jobs that were refused or never started in the first run

	FromEligibility   *Spread  `json:"from_eligibility"`   // the waits of the compared jobs; null: there are none
	CompletionSeconds *float64 `json:"completion_seconds"` // mean time from submission to end of the jobs that always finish; null: none does

	FinishedCPUHours float64 `json:"finished_cpu_hours"` // of the jobs that finished, averaged over the runs
	LostCPUHours     float64 `json:"lost_cpu_hours"`     // of attempts that were killed or requeued, likewise
	Runs             []Fates `json:"runs,omitempty"`     // the jobs of each run; absent for the record
}

// Spread sums up waits from eligibility to the last start. Each figure is averaged over the runs.
type Spread struct {
	MeanSeconds    float64 `json:"mean_seconds"`         // mean wait
	MedianSeconds  float64 `json:"median_seconds"`       // median wait
	P95Seconds     float64 `json:"p95_seconds"`          // 95th percentile
	LeastSeconds   float64 `json:"least_mean_seconds"`   // the lowest mean wait of a run
	HighestSeconds float64 `json:"highest_mean_seconds"` // the highest
}

// Fates counts the jobs of one run. The counts add up to all jobs.
type Fates struct {
	Finished  int `json:"finished"`  // ran as long as in the record
	Killed    int `json:"killed"`    // by preemption, a failure or a shorter time limit
	Refused   int `json:"refused"`   // at their submission
	Cancelled int `json:"cancelled"` // before their start, as by a deadline
	Waiting   int `json:"waiting"`   // at the end of the replay
}

func fatesOf(run *simulation.Replayed, jobs []job) (f Fates) {
	for _, j := range jobs {
		switch fateOf(run, j) {
		case simulation.FateFinished:
			f.Finished++
		case simulation.FateKilled:
			f.Killed++
		case simulation.FateRefused:
			f.Refused++
		case simulation.FateCancelled:
			f.Cancelled++
		case simulation.FateWaiting:
			f.Waiting++
		}
	}
	return f
}

// fateOf counts a job as killed whose recorded run was cut short by a preemption, since no replay knows the rest of it.
func fateOf(run *simulation.Replayed, j job) simulation.Fate {
	fate := run.Outcomes[j.number].Fate
	if fate == simulation.FateFinished && j.run.Preempted {
		return simulation.FateKilled
	}
	return fate
}

// measure is a figure of one job in one run.
type measure func(run *simulation.Replayed, j job) float64

func waitFromSubmission(run *simulation.Replayed, j job) float64 {
	return run.Waits[j.number].Seconds()
}

func waitFromEligibility(run *simulation.Replayed, j job) float64 {
	return (run.Waits[j.number] - run.Outcomes[j.number].Eligible).Seconds()
}

func timeToCompletion(run *simulation.Replayed, j job) float64 {
	return run.Outcomes[j.number].End.Seconds()
}

func lostCPUHours(run *simulation.Replayed, j job) float64 {
	lost := run.Outcomes[j.number].LostCPUSeconds / 3600
	if j.run.Preempted { // a side that lets it run longer is not worse for it
		return max(lost, j.cpuHours())
	}
	return lost
}

func finishedJobs(run *simulation.Replayed, j job) float64 {
	if finishes(run, j) {
		return 1
	}
	return 0
}

func finishedCPUHours(run *simulation.Replayed, j job) float64 {
	return finishedJobs(run, j) * j.cpuHours()
}

// starts reports whether a job has a wait that counts.
func starts(run *simulation.Replayed, j job) bool {
	return run.Waits[j.number] >= 0 && !j.run.Background
}

func finishes(run *simulation.Replayed, j job) bool {
	return fateOf(run, j) == simulation.FateFinished
}

// always returns the jobs for which a condition holds in every run of some sides, each of which may be nil.
func always(holds func(*simulation.Replayed, job) bool, jobs []job, sides ...*Side) []job {
	var runs []*simulation.Replayed
	for _, side := range sides {
		if side != nil {
			runs = append(runs, side.Runs...)
		}
	}
	return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool {
		return slices.ContainsFunc(runs, func(run *simulation.Replayed) bool { return !holds(run, j) })
	})
}

// sums returns the total of each run.
func (s *Side) sums(of measure, jobs []job) []float64 {
	totals := make([]float64, len(s.Runs))
	for i, run := range s.Runs {
		for _, j := range jobs {
			totals[i] += of(run, j)
		}
	}
	return totals
}

// means returns the mean of each run. There must be jobs.
func (s *Side) means(of measure, jobs []job) []float64 {
	means := s.sums(of, jobs)
	for i := range means {
		means[i] /= float64(len(jobs))
	}
	return means
}

func mean(values []float64) (total float64) {
	for _, value := range values {
		total += value
	}
	return total / float64(len(values))
}

// spreadOf returns nil if there are no jobs.
func (s *Side) spreadOf(jobs []job) *Spread {
	if len(jobs) == 0 {
		return nil
	}
	var medians, highs []float64
	waits := make([]float64, len(jobs))
	percentile := func(part float64) float64 { return waits[int(math.Ceil(part*float64(len(waits))))-1] }
	for _, run := range s.Runs {
		for i, j := range jobs {
			waits[i] = waitFromEligibility(run, j)
		}
		slices.Sort(waits)
		medians = append(medians, percentile(0.5))
		highs = append(highs, percentile(0.95))
	}
	means := s.means(waitFromEligibility, jobs)
	return &Spread{
		MeanSeconds: mean(means), MedianSeconds: mean(medians), P95Seconds: mean(highs),
		LeastSeconds: slices.Min(means), HighestSeconds: slices.Max(means),
	}
}

// selection is the jobs of a group, and those of them that the means of all sides have in common.
type selection struct {
	all       []job
	compared  []job // they start in every run, and in the record
	completed []job // they also finish in every run, or are estimated jobs that do
}

// waitsOf returns a side's figures. started has the jobs of its means from submission.
func (s *Side) waitsOf(jobs selection, started []job) Waits {
	w := Waits{
		FromEligibility:  s.spreadOf(jobs.compared),
		FinishedCPUHours: mean(s.sums(finishedCPUHours, jobs.all)),
		LostCPUHours:     mean(s.sums(lostCPUHours, jobs.all)),
	}
	for _, j := range jobs.all {
		if starts(s.Runs[0], j) {
			w.LongestSeconds = max(w.LongestSeconds, waitFromSubmission(s.Runs[0], j))
		} else if !j.run.Background {
			w.NotStarted++
		}
	}
	if len(started) > 0 {
		means := s.means(waitFromSubmission, started)
		w.MeanSeconds, w.LeastSeconds, w.HighestSeconds = mean(means), slices.Min(means), slices.Max(means)
	}
	if len(jobs.completed) > 0 {
		w.CompletionSeconds = new(mean(s.means(timeToCompletion, jobs.completed)))
	}
	for _, run := range s.Runs {
		w.Runs = append(w.Runs, fatesOf(run, jobs.all))
	}
	return w
}

// meanCount returns one of the counts of Fates, averaged over the runs.
func (w *Waits) meanCount(of func(Fates) int) float64 {
	total := 0
	for _, run := range w.Runs {
		total += of(run)
	}
	return float64(total) / float64(len(w.Runs))
}

// Totals are the figures of the whole cluster under one configuration, averaged over the runs.
type Totals struct {
	Utilisation     float64 `json:"utilisation"`      // fraction of CPU time in use, from 0 to 1
	Preemptions     float64 `json:"preemptions"`      // number of preemptions
	MakespanSeconds float64 `json:"makespan_seconds"` // time from the start to the end of the last job
	GPUAllocation   float64 `json:"gpu_allocation"`   // fraction of GPU time allocated, from 0 to 1
}

func (s *Side) totals() (t Totals) {
	runs := float64(len(s.Runs))
	for _, run := range s.Runs {
		t.Utilisation += run.Utilisation() / runs
		t.Preemptions += float64(run.Preemptions) / runs
		t.MakespanSeconds += run.Makespan.Seconds() / runs
		t.GPUAllocation += run.GPUs.Allocation / runs
	}
	return t
}
