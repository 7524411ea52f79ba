package view

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Record is one line of accounting output: a job, or one of its steps.
type Record struct {
	Job  *core.Job
	Step *core.Step // nil: the job itself
}

// JobRecords returns one record for each job.
func JobRecords(jobs []*core.Job) []Record {
	return List(jobs, func(job *core.Job) Record { return Record{Job: job} })
}

// ID returns the ID as Slurm prints it: 7, 7.0 or 7_3.batch.
func (r Record) ID() string {
	if r.Step == nil {
		return r.Job.DisplayID()
	}
	return r.Job.DisplayID() + "." + r.Step.ID.String()
}

// StepRecords returns the steps of one attempt of a job, its batch script first. all must be sorted by key.
func StepRecords(job *core.Job, all []core.Step) []Record {
	if job.Imported() != "" {
		return importedSteps(job, all)
	}
	if job.StartedAt.IsZero() || len(job.Placements) == 0 {
		return nil
	}
	first := core.StepKey{Job: job.ID, Attempt: job.Attempt}
	var records []Record
	batch := batchStep(job)
	for _, step := range all[sort.Search(len(all), func(i int) bool { return all[i].Compare(first) >= 0 }):] {
		if step.Job != job.ID || step.Attempt != job.Attempt {
			break
		}
		switch {
		case !step.JobSubmittedAt.Equal(job.SubmittedAt), step.Imported != "":
		case step.ID == core.BatchStep:
			batch.Usage = step.Usage
		default:
			if step.State == core.JobRunning && job.State == core.JobSuspended {
				step.State = job.State
			}
			batch.Usage.UserTime = max(batch.Usage.UserTime-step.Usage.UserTime, 0)
			batch.Usage.SystemTime = max(batch.Usage.SystemTime-step.Usage.SystemTime, 0)
			deduct(&batch.Usage.DiskRead, step.Usage.DiskRead)
			deduct(&batch.Usage.DiskWritten, step.Usage.DiskWritten)
			records = append(records, Record{job, &step})
		}
	}
	slices.SortStableFunc(records, namedFirst)
	if job.Interactive {
		return records
	}
	return slices.Insert(records, 0, Record{job, batch})
}

// deduct takes a step's count out of that of the batch script.
func deduct(batch *core.TaskCount, step core.TaskCount) {
	batch.Total -= min(batch.Total, step.Total)
	batch.Max = batch.Total
}

// importedSteps returns the steps that Slurm recorded, in its order: those with a name first.
func importedSteps(job *core.Job, all []core.Step) (records []Record) {
	for i := sort.Search(len(all), func(i int) bool { return all[i].Job >= job.ID }); i < len(all) && all[i].Job == job.ID; i++ {
		if step := all[i]; step.Imported != "" && step.JobSubmittedAt.Equal(job.SubmittedAt) {
			records = append(records, Record{job, &step})
		}
	}
	slices.SortStableFunc(records, namedFirst)
	return records
}

func namedFirst(a, b Record) int { return cmp.Compare(int32(a.Step.ID), int32(b.Step.ID)) }

// ImportedSuspension returns how long an imported step was suspended, and 0 for any other.
func ImportedSuspension(step *core.Step) time.Duration {
	text, _ := step.Imported.Get("SuspendedRaw")
	seconds, _ := strconv.ParseUint(text, 10, 32)
	return time.Duration(seconds) * time.Second
}

// batchStep derives the batch script's record from its job. Its usage still includes that of the steps.
func batchStep(job *core.Job) *core.Step {
	on := job.Placements[0]
	step := &core.Step{
		StepKey: core.StepKey{Job: job.ID, Attempt: job.Attempt, ID: core.BatchStep}, JobSubmittedAt: job.SubmittedAt,
		Name: "batch", State: batchState(job), Nodes: on.Node, NodeCount: 1, Tasks: 1,
		CPUs: on.CPUs, MemoryMiB: on.MemoryMiB, GPUs: on.Gres.Count("gpu"), Shards: on.Gres.Count(core.GresShard),
		StartedAt: job.StartedAt, EndedAt: job.EndedAt, ExitCode: job.ExitCode, Signal: job.Signal,
	}
	if u := job.Usage; (u != core.Usage{} || on.Counters != core.Counters{}) && job.State.Terminal() {
		step.Usage = core.StepUsage{
			UserTime: max(u.CPUTime-job.SystemTime(), 0), SystemTime: job.SystemTime(),
			MaxRSS: u.MaxRSS, MaxRSSNode: on.Node, TotalRSS: u.MaxRSS, Tasks: 1,
		}
		step.Usage.GPUMemory, step.Usage.GPUUtilization = on.GPU.OfTask(on.GPU, 0, on.Node)
		if counters := job.Counters(); counters != (core.Counters{}) {
			counters.Joules = on.Counters.Joules
			step.Usage.SetCounters(counters, 0, on.Node)
		}
	}
	return step
}

// batchState follows Slurm: a script that was killed is CANCELLED, whatever the reason.
func batchState(job *core.Job) core.JobState {
	switch {
	case job.State == core.JobCompleting:
		return core.JobRunning
	case !job.State.Terminal(), job.State == core.JobCompleted, job.State == core.JobOutOfMemory:
		return job.State
	case job.Signal == 0 && job.State != core.JobNodeFail && (job.ExitCode != 0 || job.State == core.JobFailed):
		return core.JobFailed
	}
	return core.JobCancelled
}

// Elapsed returns the run time at now, as End minus Start in whole seconds. That of a batch script, like its job's, excludes suspensions.
func (r Record) Elapsed(now time.Time) time.Duration {
	if r.Step == nil || r.Step.ID == core.BatchStep && r.Step.Imported == "" {
		return r.Job.Accounted(now)
	}
	ran := cmp.Or(r.Step.EndedAt, now).Truncate(time.Second).Sub(r.Step.StartedAt.Truncate(time.Second))
	return max(ran-ImportedSuspension(r.Step), 0)
}

// Step is the JSON form of a job step.
type Step struct {
	ID               string     `json:"id"`                 // step ID, such as "7.0" or "7_3.batch"
	Job              core.JobID `json:"job"`                // job_id of its job
	Attempt          uint32     `json:"attempt"`            // attempt of its job
	Name             string     `json:"name"`               // step name
	State            string     `json:"state"`              // step state, such as RUNNING or COMPLETED
	Message          string     `json:"message"`            // why the step was ended; may be empty
	NodeList         string     `json:"node_list"`          // its nodes, as a host list
	Tasks            uint32     `json:"tasks"`              // number of tasks
	CPUs             uint32     `json:"cpus"`               // total CPUs on all its nodes
	MemoryMiB        uint64     `json:"memory_mib"`         // total memory on all its nodes
	GPUs             uint32     `json:"gpus"`               // total GPUs on all its nodes
	TimeLimitSeconds int64      `json:"time_limit_seconds"` // time limit; 0: only the job's limit applies
	StartedAt        time.Time  `json:"started_at"`         // start time
	EndedAt          *time.Time `json:"ended_at"`           // end time; null while it runs
	ExitCode         int32      `json:"exit_code"`          // highest exit code of its tasks
	Signal           int32      `json:"signal"`             // signal that killed it; 0: none
	UserCPUSeconds   float64    `json:"user_cpu_seconds"`   // CPU time in user mode
	SystemCPUSeconds float64    `json:"system_cpu_seconds"` // CPU time in the kernel
	MaxRSSBytes      uint64     `json:"max_rss_bytes"`      // peak memory of its largest task
}

// ToSteps returns the JSON form of the steps among records, never nil.
func ToSteps(records []Record) []Step {
	steps := []Step{}
	for _, r := range records {
		s := r.Step
		if s == nil {
			continue
		}
		step := Step{
			ID: r.ID(), Job: s.Job, Attempt: s.Attempt, Name: s.Name, State: s.State.String(), Message: s.Message,
			NodeList: s.Nodes, Tasks: s.Tasks, CPUs: s.CPUs, MemoryMiB: s.MemoryMiB, GPUs: s.GPUs,
			TimeLimitSeconds: int64(s.TimeLimit / time.Second), StartedAt: s.StartedAt,
			ExitCode: s.ExitCode, Signal: s.Signal, MaxRSSBytes: s.Usage.MaxRSS,
			UserCPUSeconds: s.Usage.UserTime.Seconds(), SystemCPUSeconds: s.Usage.SystemTime.Seconds(),
		}
		if !s.EndedAt.IsZero() {
			step.EndedAt = &s.EndedAt
		}
		steps = append(steps, step)
	}
	return steps
}

// UsageOf returns a job's CPU time and its peak memory in bytes. While it runs, only its steps have them.
func UsageOf(job *core.Job, steps []Record) (cpu time.Duration, memory uint64) {
	for _, r := range steps {
		cpu, memory = cpu+r.Step.Usage.CPUTime(), max(memory, r.Step.Usage.TotalRSS)
	}
	return max(cpu, job.Usage.CPUTime), max(memory, job.Usage.MaxRSS)
}
