package view

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// JobList is the JSON output of queue and wait.
type JobList struct {
	Jobs []Job `json:"jobs"`
}

// Job is the JSON form of a job record.
type Job struct {
	ID           string      `json:"id"` // as squeue shows it: "12", "12_3", "12_[4-7%2]"
	JobID        core.JobID  `json:"job_id"`
	ArrayJobID   *core.JobID `json:"array_job_id"`
	ArrayIndex   *uint32     `json:"array_index"`   // array elements only
	ArrayPending *string     `json:"array_pending"` // pending indexes, such as "4-7"
	Name         string      `json:"name"`
	User         string      `json:"user"`
	UID          uint32      `json:"uid"`
	GID          uint32      `json:"gid"`
	Partition    string      `json:"partition"`
	Comment      string      `json:"comment"`

	State       core.JobState `json:"state"`
	Reason      string        `json:"reason"` // "None" if there is none
	Message     string        `json:"message"`
	Priority    uint32        `json:"priority"`
	Nice        uint32        `json:"nice"`
	Attempt     uint32        `json:"attempt"`
	CancelledBy *string       `json:"cancelled_by"`
	RequeuedBy  *string       `json:"requeued_by"`  // set during a requeue and on requeued attempts
	PreemptedBy *core.JobID   `json:"preempted_by"` // the preempting job, if any
	Held        *string       `json:"held"`         // "user", "operator"; null: not held

	NodeCount        uint32  `json:"node_count"`
	Tasks            uint32  `json:"tasks"`
	CPUsPerTask      uint32  `json:"cpus_per_task"`
	MemoryMiB        uint64  `json:"memory_mib"`         // on each node; 0: not constrained
	MemPerCPU        uint64  `json:"mem_per_cpu_mib"`    // 0: not given
	TimeLimitSeconds *int64  `json:"time_limit_seconds"` // null: unlimited
	WorkDir          string  `json:"work_dir"`
	Output           *string `json:"output"` // null: kept by the agent
	Error            *string `json:"error"`  // null: same as output

	Nodes  []placementOutput `json:"nodes"` // in order of rank
	Policy string            `json:"policy"`
	Cycle  uint64            `json:"cycle"`

	SubmittedAt    *time.Time `json:"submitted_at"`
	StartedAt      *time.Time `json:"started_at"`
	EndedAt        *time.Time `json:"ended_at"`
	ExpectedEndAt  *time.Time `json:"expected_end_at"` // when the time limit is reached
	ElapsedSeconds int64      `json:"elapsed_seconds"`
	ExitCode       *int32     `json:"exit_code"` // null until finished
	Signal         *int32     `json:"signal"`    // null: none

	CPUSeconds *float64 `json:"cpu_seconds"`   // CPU time used; null if unfinished or not measured
	MaxRSS     *uint64  `json:"max_rss_bytes"` // peak memory; null if unfinished or not measured

	termsOutput
}

// placementOutput is a job's share of one node.
type placementOutput struct {
	Node      string `json:"node"`
	CPUs      uint32 `json:"cpus"`
	MemoryMiB uint64 `json:"memory_mib"`
}

// ToJobs converts job records to their JSON form. The result is never nil.
func ToJobs(jobs []*core.Job, now time.Time) []Job {
	out := make([]Job, len(jobs))
	for i, j := range jobs {
		out[i] = ToJob(j, now)
	}
	return out
}

// ToJob converts a job record to its JSON form, with the elapsed time as of now.
func ToJob(j *core.Job, now time.Time) Job {
	s := j.Spec
	out := Job{
		ID: j.DisplayID(), JobID: j.ID, Name: s.Name, User: s.User, UID: s.UID, GID: s.GID,
		Partition: s.Partition, Comment: s.Comment,
		State: j.State, Reason: j.Reason.String(), Message: j.Message,
		Priority: j.Priority, Nice: s.Nice, Attempt: j.Attempt, CancelledBy: OrNull(j.CancelledBy),
		RequeuedBy: OrNull(j.RequeuedBy), PreemptedBy: OrNull(j.Paused().PreemptedBy), Held: heldText(j.Held),
		NodeCount: s.Nodes, Tasks: s.Tasks, CPUsPerTask: s.CPUsPerTask, MemoryMiB: s.MemoryMiB, MemPerCPU: s.MemPerCPU,
		WorkDir: s.WorkDir, Output: OrNull(s.Output), Error: OrNull(s.Error),
		Nodes: []placementOutput{}, Policy: j.PlacedBy().Policy, Cycle: j.PlacedBy().Cycle,
		SubmittedAt: TimeOrNull(j.SubmittedAt), StartedAt: TimeOrNull(j.StartedAt), EndedAt: TimeOrNull(j.EndedAt),
		ElapsedSeconds: int64(j.Ran(now) / time.Second), Signal: OrNull(j.Signal),
		CPUSeconds: OrNull(j.Usage.CPUTime.Seconds()), MaxRSS: OrNull(j.Usage.MaxRSS), termsOutput: toTermsOutput(j),
	}
	for _, p := range j.Placements {
		out.Nodes = append(out.Nodes, placementOutput{Node: p.Node, CPUs: p.CPUs, MemoryMiB: p.MemoryMiB})
	}
	if s.TimeLimit != core.Unlimited {
		seconds := int64(s.TimeLimit / time.Second)
		out.TimeLimitSeconds = &seconds
	}
	if end, ok := j.ExpectedEnd(); ok && !j.State.Terminal() {
		out.ExpectedEndAt = TimeOrNull(end)
	}
	if j.State.Terminal() {
		code := j.ExitCode
		out.ExitCode = &code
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
