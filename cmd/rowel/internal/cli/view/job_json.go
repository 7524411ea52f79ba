package view

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// JobList is the JSON output of queue and wait.
type JobList struct {
	Jobs []Job `json:"jobs"` // the selected jobs
}

// Job is the JSON form of a job record.
type Job struct {
	ID           string      `json:"id"`             // job ID as squeue shows it: "12", "12_3", "12_[4-7%2]" or "12+1"
	JobID        core.JobID  `json:"job_id"`         // numeric job ID
	ArrayJobID   *core.JobID `json:"array_job_id"`   // ID of the array; null outside arrays
	ArrayIndex   *uint32     `json:"array_index"`    // index of an array element
	ArrayPending *string     `json:"array_pending"`  // indexes of an array that have not started, such as "4-7"
	HetJobID     *core.JobID `json:"het_job_id"`     // ID of a heterogeneous job's leader; null for other jobs
	HetJobOffset *uint32     `json:"het_job_offset"` // number of a heterogeneous job's component, from 0
	Name         string      `json:"name"`           // job name
	User         string      `json:"user"`           // owner
	UID          uint32      `json:"uid"`            // user ID
	GID          uint32      `json:"gid"`            // group ID
	Partition    string      `json:"partition"`      // current partition
	Comment      string      `json:"comment"`        // text of --comment

	State       core.JobState `json:"state"`        // job state; see docs/states.md
	Reason      string        `json:"reason"`       // reason for the state; "None" if there is none
	Message     string        `json:"message"`      // details of the reason
	Coded       *Coded        `json:"coded"`        // the message for programs; null: none
	Priority    uint32        `json:"priority"`     // higher starts first
	Nice        uint32        `json:"nice"`         // value of --nice
	Attempt     uint32        `json:"attempt"`      // number of the attempt; 0: not started yet
	CancelledBy *string       `json:"cancelled_by"` // user who cancelled the job
	RequeuedBy  *string       `json:"requeued_by"`  // user who requeued it; set during a requeue and on requeued attempts
	PreemptedBy *core.JobID   `json:"preempted_by"` // the preempting job, until this job's processes are gone
	Held        *string       `json:"held"`         // user or operator; null: not held

	NodeCount        uint32  `json:"node_count"`         // number of nodes
	Tasks            uint32  `json:"tasks"`              // number of tasks
	CPUsPerTask      uint32  `json:"cpus_per_task"`      // CPUs per task
	MemoryMiB        uint64  `json:"memory_mib"`         // memory per node; 0: not constrained
	MemPerCPU        uint64  `json:"mem_per_cpu_mib"`    // memory per CPU; 0: not given
	TimeLimitSeconds *int64  `json:"time_limit_seconds"` // time limit; null: unlimited
	WorkDir          string  `json:"work_dir"`           // working directory
	Output           *string `json:"output"`             // file for standard output; null: the node's spool
	Error            *string `json:"error"`              // file for standard error; null: the same as output

	Nodes  []placementOutput `json:"nodes"`  // allocation on each node, in order of rank
	Policy string            `json:"policy"` // policy that placed the job
	Cycle  uint64            `json:"cycle"`  // scheduling cycle that placed it

	SubmittedAt    *time.Time `json:"submitted_at"`    // time of submission
	StartedAt      *time.Time `json:"started_at"`      // start time
	EndedAt        *time.Time `json:"ended_at"`        // end time
	ExpectedEndAt  *time.Time `json:"expected_end_at"` // time at which the time limit is reached
	ElapsedSeconds int64      `json:"elapsed_seconds"` // run time
	ExitCode       *int32     `json:"exit_code"`       // exit code; null until finished
	Signal         *int32     `json:"signal"`          // signal that killed the job; null: none

	CPUSeconds *float64 `json:"cpu_seconds"`   // CPU time used, TotalCPU in docs/accounting.md; null if unfinished or not measured
	MaxRSS     *uint64  `json:"max_rss_bytes"` // peak memory, MaxRSS in docs/accounting.md; null if unfinished or not measured

	termsOutput
	failureOutput
}

// placementOutput is a job's share of one node.
type placementOutput struct {
	Node      string `json:"node"`       // node name
	CPUs      uint32 `json:"cpus"`       // allocated CPUs
	MemoryMiB uint64 `json:"memory_mib"` // allocated memory

	MemoryShareMiB uint64 `json:"memory_share_mib,omitempty"` // memory reserved for a job that requests none
}

// ToJobs converts job records to their JSON form. The result is never nil.
func ToJobs(jobs []*core.Job, now time.Time) []Job {
	return List(jobs, func(j *core.Job) Job { return ToJob(j, now) })
}

// ToJob converts a job record to its JSON form, with the elapsed time as of now.
func ToJob(j *core.Job, now time.Time) Job {
	s := j.Spec
	out := Job{
		ID: j.DisplayID(), JobID: j.ID, Name: s.Name, User: s.User, UID: s.UID, GID: s.GID,
		Partition: s.Partition, Comment: s.Comment,
		State: j.State, Reason: j.Reason.String(), Message: j.Message, Coded: CodedOf(j.Coded, j.Message),
		Priority: j.Priority, Nice: s.Nice, Attempt: j.Attempt, CancelledBy: OrNull(j.CancelledBy),
		RequeuedBy: OrNull(j.RequeuedBy), PreemptedBy: OrNull(j.Paused().PreemptedBy), Held: heldText(j.Held),
		NodeCount: s.Nodes, Tasks: s.Tasks, CPUsPerTask: s.CPUsPerTask, MemoryMiB: s.MemoryMiB, MemPerCPU: s.MemPerCPU,
		WorkDir: s.WorkDir, Output: OrNull(s.Output), Error: OrNull(s.Error),
		Nodes: []placementOutput{}, Policy: j.PlacedBy().Policy, Cycle: j.PlacedBy().Cycle,
		SubmittedAt: TimeOrNull(j.SubmittedAt), StartedAt: TimeOrNull(j.StartedAt), EndedAt: TimeOrNull(j.EndedAt),
		ElapsedSeconds: int64(j.Accounted(now) / time.Second), Signal: OrNull(j.Signal),
		CPUSeconds: OrNull(j.Usage.CPUTime.Seconds()), MaxRSS: OrNull(j.Usage.MaxRSS), termsOutput: toTermsOutput(j),
		failureOutput: toFailureOutput(j),
	}
	for _, p := range j.Placements {
		out.Nodes = append(out.Nodes, placementOutput{Node: p.Node, CPUs: p.CPUs, MemoryMiB: p.MemoryMiB, MemoryShareMiB: p.MemoryShareMiB})
	}
	if s.TimeLimit != core.Unlimited {
		out.TimeLimitSeconds = new(int64(s.TimeLimit / time.Second))
	}
	if end, ok := j.ExpectedEnd(); ok && !j.State.Terminal() {
		out.ExpectedEndAt = TimeOrNull(end)
	}
	if j.State.Terminal() {
		out.ExitCode = new(j.ExitCode)
	}
	if leader := j.HetLeader(); leader != 0 {
		out.HetJobID, out.HetJobOffset = &leader, new(s.On().HetOffset)
	}
	if j.ArrayID != 0 {
		id, index, pending := j.ArrayID, j.ArrayIndex, j.ArrayPending.String()
		out.ArrayJobID = &id
		if j.ArrayMaster() {
			out.ArrayPending = &pending
		} else {
			out.ArrayIndex = &index
		}
	}
	return out
}

func heldText(h core.Hold) *string {
	return OrNull(map[core.Hold]string{core.HeldByUser: "user", core.HeldByOperator: "operator"}[h])
}
