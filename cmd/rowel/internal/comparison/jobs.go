package comparison

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/simulation"
)

// job is a job of the workload, with its position in the replays' waits.
type job struct {
	request *simulation.Request
	run     *simulation.Execution
	number  int
}

// jobs yields those whose waits count.
func (in *Input) jobs() iter.Seq[job] {
	return func(yield func(job) bool) {
		number := -1
		for request, run := range in.Workload.Jobs() {
			if number++; !run.Background && !yield(job{request: request, run: run, number: number}) {
				return
			}
		}
	}
}

func (j job) recordedWait() (wait time.Duration, known bool) {
	if j.run.Started.IsZero() {
		return 0, false
	}
	return max(j.run.Started.Sub(j.request.Submit), 0), true
}

func (j job) partition() string { return cmp.Or(j.run.Partition, j.request.Parts[0].Spec.Partition) }

// size returns the CPUs and GPUs of all components.
func (j job) size() (cpus, gpus uint64) {
	if j.request.Array {
		return j.run.CPUs, j.run.GPUs
	}
	for i := range j.request.Runs {
		cpus, gpus = cpus+j.request.Runs[i].CPUs, gpus+j.request.Runs[i].GPUs
	}
	return cpus, gpus
}

// meanWait returns a job's mean wait in the runs that started it, or nil.
func (s *Side) meanWait(j job) *float64 {
	sum, started := 0.0, 0
	for i := 0; s != nil && i < len(s.Runs); i++ {
		if wait := s.Runs[i].Waits[j.number]; wait >= 0 {
			sum, started = sum+wait.Seconds(), started+1
		}
	}
	if started == 0 {
		return nil
	}
	return new(sum / float64(started))
}

// Jobs yields each job whose wait counts, in the order of submission.
func (in *Input) Jobs() iter.Seq[JobWaits] {
	return func(yield func(JobWaits) bool) {
		for j := range in.jobs() {
			spec := &j.request.Parts[0].Spec
			shown := JobWaits{
				ID: j.run.ID.String(), User: spec.User, Account: spec.Account, Partition: j.partition(), Submit: j.request.Submit.UTC(),
				SimulatedSeconds: in.Simulated.meanWait(j), ChangedSeconds: in.Changed.meanWait(j),
			}
			if shown.CPUs, _ = j.size(); j.request.Array {
				shown.ID += fmt.Sprint("_", j.run.Index)
			}
			if wait, known := j.recordedWait(); known {
				shown.RecordedSeconds = new(wait.Seconds())
			}
			if !yield(shown) {
				return
			}
		}
	}
}

// shownJobs is the length of Report.Gains and Report.Losses.
const shownJobs = 10

// change returns the change of a job's wait, or 0 unless it started under both configurations.
func (j *JobWaits) change() float64 {
	if j.SimulatedSeconds == nil || j.ChangedSeconds == nil {
		return 0
	}
	return *j.ChangedSeconds - *j.SimulatedSeconds
}

func (r *Report) addExtremes(in *Input) {
	r.Gains, r.Losses = []JobWaits{}, []JobWaits{}
	if in.Changed == nil {
		return
	}
	for j := range in.Jobs() {
		list := &r.Losses
		if j.change() < 0 {
			list = &r.Gains
		}
		at := slices.IndexFunc(*list, func(other JobWaits) bool { return math.Abs(other.change()) < math.Abs(j.change()) })
		if at < 0 {
			at = len(*list)
		}
		if j.change() != 0 && at < shownJobs {
			*list = slices.Insert(*list, at, j)
			*list = (*list)[:min(len(*list), shownJobs)]
		}
	}
}
