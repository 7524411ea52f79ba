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

// JobWaits is one job with its waits.
type JobWaits struct {
	ID        string    `json:"id"`        // as recorded, such as 12_3; of a trace without IDs, its position
	User      string    `json:"user"`      // user name
	Account   string    `json:"account"`   // account name
	Partition string    `json:"partition"` // as recorded
	CPUs      uint64    `json:"cpus"`      // as recorded
	Submit    time.Time `json:"submit"`    // submission time

	RecordedSeconds  *float64 `json:"recorded_seconds"`          // recorded wait; null: unknown
	SimulatedSeconds *float64 `json:"simulated_seconds"`         // mean wait in the baseline's runs; null: it did not start
	ChangedSeconds   *float64 `json:"changed_seconds,omitempty"` // likewise under the change

	FinishedRuns        int  `json:"finished_runs"`                   // the baseline's runs in which it finished
	ChangedFinishedRuns *int `json:"changed_finished_runs,omitempty"` // likewise under the change
}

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

// estimatedJobs yields those whose waits do not count: they ran at the start, or had not run to their end in the record.
func (in *Input) estimatedJobs() iter.Seq[job] {
	return func(yield func(job) bool) {
		number := -1
		for request, run := range in.Workload.Jobs() {
			number++
			if run.Background && !yield(job{request: request, run: run, number: number}) {
				return
			}
		}
	}
}

func (j job) isEstimated() bool { return j.run.Background }

// affectedJobs returns the estimated jobs that gain or lose work in some run of a comparison, or end earlier or later in
// all. That counts, although their waits do not. It leaves out those that their users cancelled while pending, which no side can finish.
func (in *Input) affectedJobs() (affected []job) {
	if in.Changed == nil {
		return nil
	}
	runs := slices.Concat(in.Simulated.Runs, in.Changed.Runs)
	for j := range in.estimatedJobs() {
		differs := func(run *simulation.Replayed) bool {
			return run.Outcomes[j.number].Fate != runs[0].Outcomes[j.number].Fate || lostCPUHours(run, j) > 0
		}
		loses := func(run *simulation.Replayed) bool { return !finishes(run, j) }
		changesWork := slices.ContainsFunc(runs, differs) || (in.ranAtStart(j) && slices.ContainsFunc(runs, loses))
		end := in.differenceOfSums(timeToCompletion, []job{j})
		changesEnd := (end.above || end.below) && !slices.ContainsFunc(runs, loses)
		if j.run.Cancel.IsZero() && (changesWork || changesEnd) {
			affected = append(affected, j)
		}
	}
	return affected
}

func (in *Input) ranAtStart(j job) bool {
	return !j.run.Started.IsZero() && j.run.Started.Before(in.Workload.Start)
}

// Withdrawn counts the jobs that their users cancelled while pending, and that the change treats otherwise in every run.
type Withdrawn struct {
	Started  int      `json:"started"`  // only under the change, until their cancellation
	Refused  int      `json:"refused"`  // only under the change
	Blocked  int      `json:"blocked"`  // accepted on both sides, but started only in the baseline
	Accounts []string `json:"accounts"` // of all these
}

// withdrawnJobs returns nil if there are none.
func (in *Input) withdrawnJobs() *Withdrawn {
	var w Withdrawn
	has := func(fates ...simulation.Fate) func(*simulation.Replayed, job) bool {
		return func(run *simulation.Replayed, j job) bool { return slices.Contains(fates, run.Outcomes[j.number].Fate) }
	}
	ran, unstarted := has(simulation.FateKilled, simulation.FateFinished), has(simulation.FateCancelled, simulation.FateRefused)
	accepted, refused := has(simulation.FateKilled, simulation.FateFinished, simulation.FateCancelled), has(simulation.FateRefused)
	var cancelled []job
	for j := range in.estimatedJobs() {
		if !j.run.Cancel.IsZero() && in.Changed != nil {
			cancelled = append(cancelled, j)
		}
	}
	started := always(ran, always(unstarted, cancelled, &in.Simulated), in.Changed)
	turnedAway := always(refused, always(accepted, cancelled, &in.Simulated), in.Changed)
	blocked := always(has(simulation.FateCancelled), always(ran, cancelled, &in.Simulated), in.Changed)
	for _, j := range slices.Concat(started, turnedAway, blocked) {
		w.Accounts = append(w.Accounts, j.request.Parts[0].Spec.Account)
	}
	if len(w.Accounts) == 0 {
		return nil
	}
	slices.Sort(w.Accounts)
	w.Started, w.Refused, w.Blocked, w.Accounts = len(started), len(turnedAway), len(blocked), slices.Compact(w.Accounts)
	return &w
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

func (j job) cpuHours() (hours float64) {
	if j.request.Array {
		return float64(j.run.CPUs) * j.run.Time.Hours()
	}
	for _, component := range j.request.Runs { // none outlasts its leader
		hours += float64(component.CPUs) * min(component.Time, j.run.Time).Hours()
	}
	return hours
}

// finishedRuns returns in how many runs a job has finished, and its mean time to completion in those.
func (s *Side) finishedRuns(j job) (runs int, seconds float64) {
	for _, run := range s.Runs {
		if finishes(run, j) {
			runs++
			seconds += timeToCompletion(run, j)
		}
	}
	return runs, seconds / float64(max(runs, 1))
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
			if !yield(in.jobWaitsOf(j)) {
				return
			}
		}
	}
}

func (in *Input) jobWaitsOf(j job) JobWaits {
	spec := &j.request.Parts[0].Spec
	shown := JobWaits{
		ID: j.run.ID.String(), User: spec.User, Account: spec.Account, Partition: j.partition(), Submit: j.request.Submit.UTC(),
		SimulatedSeconds: in.Simulated.meanWait(j), ChangedSeconds: in.Changed.meanWait(j),
	}
	shown.CPUs, _ = j.size()
	if j.request.Array {
		shown.ID += fmt.Sprint("_", j.run.Index)
	}
	if wait, known := j.recordedWait(); known {
		shown.RecordedSeconds = new(wait.Seconds())
	}
	shown.FinishedRuns, _ = in.Simulated.finishedRuns(j)
	if in.Changed != nil {
		finished, _ := in.Changed.finishedRuns(j)
		shown.ChangedFinishedRuns = &finished
	}
	return shown
}

// endsWorse reports whether a job finishes later under the change, or in fewer runs.
func (in *Input) endsWorse(j job) bool {
	runs, end := in.Simulated.finishedRuns(j)
	changedRuns, changedEnd := in.Changed.finishedRuns(j)
	return changedRuns < runs || changedEnd > end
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
	for own := range in.jobs() {
		j, list := in.jobWaitsOf(own), &r.Losses
		if j.change() < 0 {
			if in.endsWorse(own) {
				continue
			}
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
