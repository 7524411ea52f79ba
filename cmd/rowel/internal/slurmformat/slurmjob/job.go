// Package slurmjob derives the attributes that Slurm reports for a job, for squeue, scontrol and scancel.
package slurmjob

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
)

// Job is a job record with the data that separate requests supply.
type Job struct {
	*core.Job
	Cluster  string
	Expected *core.ExpectedStart // set by LoadExpected; shared, and never nil
	Derived  Status              // set by LoadDerived

	fewestNodes uint32 // set by LoadNodeCounts
}

// ReasonText returns the job's reason, with the words that Slurm adds behind a reservation.
func (j *Job) ReasonText() string {
	switch j.Coded.Code() {
	case "nodes_in_maintenance":
		return j.Reason.String() + ", Reserved for maintenance"
	case "nodes_reserved":
		return j.Reason.String() + ", May be reserved for other job"
	}
	return j.Reason.String()
}

// Status is an exit code or a signal.
type Status struct{ Code, Signal int32 }

// outOfMemorySignal is what Slurm reports in place of a signal after a lack of memory.
const outOfMemorySignal = 125

func statusOf(state core.JobState, code, signal int32) Status {
	if state == core.JobOutOfMemory {
		return Status{Signal: outOfMemorySignal}
	}
	return Status{Code: code, Signal: signal}
}

// StepExit returns the exit status of a step.
func StepExit(s *core.Step) Status { return statusOf(s.State, s.ExitCode, s.Signal) }

// DerivedExit returns the highest exit code of a job's steps, without its batch script, or else the highest signal. A step
// that ran out of memory replaces the status of the earlier ones.
func DerivedExit(steps []view.Record) (derived Status) {
	for _, r := range steps {
		status := StepExit(r.Step)
		higher := cmp.Or(cmp.Compare(status.Code, derived.Code), cmp.Compare(status.Signal, derived.Signal)) > 0
		if r.Step.ID <= core.InteractiveStep && (higher || r.Step.State == core.JobOutOfMemory) {
			derived = status
		}
	}
	return derived
}

// String returns CODE:SIGNAL.
func (s Status) String() string { return fmt.Sprintf("%d:%d", s.Code, s.Signal) }

// Of returns the Job of one record, without further data.
func Of(record *core.Job) *Job { return &Job{Job: record, Expected: new(core.ExpectedStart)} }

// Wrap returns a Job for each record.
func Wrap(records []*core.Job, cluster string) []*Job {
	jobs, values := make([]*Job, len(records)), make([]Job, len(records))
	unknown := new(core.ExpectedStart)
	for i, record := range records {
		values[i] = Job{Job: record, Expected: unknown, Cluster: cluster}
		jobs[i] = &values[i]
	}
	return jobs
}

// Exit returns the exit status of the batch script.
func (j *Job) Exit() Status { return statusOf(j.State, j.ExitCode, j.Signal) }

// Partitions returns the partition of a job that has started, and the eligible partitions of a pending job.
func (j *Job) Partitions() string {
	if j.State == core.JobPending {
		return cmp.Or(j.Spec.On().Partitions, j.Spec.Partition)
	}
	return j.Spec.Partition
}

// NodeList returns the allocated nodes as a host list.
func (j *Job) NodeList() string { return core.FoldHosts(j.Job.NodeNames()) }

// TRES returns the allocated resources, or the requested ones before the job starts.
func (j *Job) TRES() slurmfmt.TRES {
	if len(j.Placements) == 0 {
		return slurmfmt.Requested(j.Job)
	}
	return slurmfmt.Reserved(j.Job)
}

// MinCPUs returns the number of CPUs that each node needs at least.
func (j *Job) MinCPUs() uint32 {
	on := j.Spec.On()
	if on.Overcommit {
		return max(on.CPUsPerNode, j.Spec.CPUsPerTask)
	}
	return max(on.CPUsPerNode, j.Spec.CPUsPerTask*max(on.TasksPerNode, 1))
}

// SlurmPriority returns the priority, which in Slurm is 0 while a job is held.
func (j *Job) SlurmPriority() uint32 {
	if j.State == core.JobPending && j.Held != core.NotHeld {
		return 0
	}
	return j.Priority
}

// Restarts returns how often the job was requeued after it had started.
func (j *Job) Restarts() uint32 {
	isRequeued := j.Attempt > 0 && (j.State == core.JobPending || j.StartedAt.IsZero())
	if isRequeued {
		return j.Job.Restarts() + 1
	}
	return j.Job.Restarts()
}

// Requeueable reports whether scontrol requeue accepts the job.
func (j *Job) Requeueable() bool { return !j.Spec.NoRequeue }

// Throttle returns the limit on the running elements of an array, or 0.
func (j *Job) Throttle() uint32 {
	if j.Spec.Array == nil {
		return 0
	}
	return j.Spec.Array.MaxAtOnce
}

// ArrayTask returns the index of an array element, the pending indexes with the throttle, or "" outside an array.
func (j *Job) ArrayTask() string {
	switch {
	case j.ArrayID == 0:
		return ""
	case j.ArrayMaster() && j.Throttle() > 0:
		return fmt.Sprintf("%s%%%d", j.ArrayPending, j.Throttle())
	}
	return view.ArrayTask(j.Job)
}

// HetOffset returns the number of a heterogeneous job's component, or "" for another job.
func (j *Job) HetOffset() string {
	if j.HetLeader() == 0 {
		return ""
	}
	return view.Decimal(j.Spec.On().HetOffset)
}

// Batch reports whether the job was submitted with a script or command. A later component runs neither, but has the
// output file that every batch submission gets.
func (j *Job) Batch() bool {
	return !j.Interactive || j.Spec.On().HetOffset > 0 && j.Spec.Output != ""
}

// StepID returns a step's ID as squeue and scontrol print it. Unlike sacct, they name a component by its own job ID.
func StepID(r view.Record) string {
	if r.Job.HetLeader() != 0 {
		return r.Job.ID.String() + "." + r.Step.ID.String()
	}
	return r.ID()
}

// Dependency returns the dependencies that are not met, such as "afterok:7(unfulfilled)".
func (j *Job) Dependency() string {
	if j.Awaits == nil {
		return ""
	}
	state, separator := "(unfulfilled)", ","
	if j.Awaits.Never {
		state = "(failed)"
	}
	if j.Spec.On().AnyOf {
		separator = "?"
	}
	items := view.List(j.Awaits.List, func(awaited core.Awaited) string { return awaited.Dependency.String() + state })
	return strings.Join(items, separator)
}

// OverSubscribe returns YES for a job that shares CPUs or asks to, NO, USER or TOPO for an exclusive one, and OK otherwise.
func (j *Job) OverSubscribe() string {
	switch {
	case j.Spec.On().Oversubscribe || j.PlacedBy().JobsPerCPU > 0:
		return "YES"
	case j.Spec.Exclusive:
		return "NO"
	case j.Spec.On().ExclusiveUser:
		return "USER"
	case j.Spec.On().ExclusiveTopology || j.PlacedBy().Blocked != "":
		return "TOPO"
	}
	return "OK"
}

// Eligible returns the time from which the job may start, or zero while it is held or has dependencies.
func (j *Job) Eligible() time.Time {
	from, known := j.Earliest()
	if released := j.Paused().Released; released.After(from) {
		from = released
	}
	switch {
	case !known, j.State == core.JobPending && j.Held != core.NotHeld:
		return time.Time{}
	case from.After(j.SubmittedAt):
		return from
	}
	return j.SubmittedAt
}

// AccrueTime returns when the job began to gain age priority, or zero if it does not.
func (j *Job) AccrueTime() time.Time {
	switch pause, eligible := j.Paused(), j.Eligible(); {
	case pause.NotAccruing, eligible.IsZero():
		return time.Time{}
	case pause.Accrues.After(eligible):
		return pause.Accrues
	default:
		return eligible
	}
}

// Start returns the actual or expected start, or zero.
func (j *Job) Start() time.Time {
	switch {
	case j.State != core.JobPending:
		return cmp.Or(j.StartedAt, j.EndedAt) // a job that was cancelled while pending starts at its end
	case j.Expected.At.IsZero() && j.Reason == core.ReasonBeginTime:
		return j.Eligible()
	}
	return j.Expected.At
}

// End returns the actual or expected end, or zero.
func (j *Job) End() time.Time {
	if j.State != core.JobPending {
		return view.EndTime(j.Job)
	}
	if j.Start().IsZero() || j.Spec.TimeLimit == core.Unlimited {
		return time.Time{}
	}
	return j.Start().Add(j.Spec.TimeLimit)
}

// Preempted returns when the job was suspended or ended for another job, or zero.
func (j *Job) Preempted() time.Time {
	if j.Paused().PreemptedBy == 0 {
		return time.Time{}
	}
	return cmp.Or(j.Paused().Grace.Since, j.Paused().Since, j.EndedAt)
}

// BeforeSuspension returns the run time up to the present suspension, or 0.
func (j *Job) BeforeSuspension() time.Duration {
	if j.Paused().Since.IsZero() {
		return 0
	}
	return j.Ran(j.Paused().Since)
}

// Hint returns the value of a numeric policy hint, or 0.
func (j *Job) Hint(key string) uint64 {
	for _, hint := range j.Spec.On().Hints {
		if text, found := strings.CutPrefix(hint, key+"="); found {
			n, _ := strconv.ParseUint(text, 10, 64) // validated at submission
			return n
		}
	}
	return 0
}

// File returns the absolute path for a filename pattern, or "" for an empty pattern. Without expand only the default
// names are expanded.
func (j *Job) File(name string, expand bool) string {
	if name == "" {
		return ""
	}
	if expand || isDefaultFile(name) {
		record := *j.Job
		if j.ArrayMaster() {
			record.ArrayIndex = math.MaxUint32 - 1 // Slurm's value for no index
		}
		return pattern.JobFile(name, &record, cmp.Or(j.BatchHost(), "%N"))
	}
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(j.Spec.WorkDir, name)
}

func isDefaultFile(name string) bool { return name == "slurm-%j.out" || name == "slurm-%A_%a.out" }

// Input returns the pattern of standard input.
func (j *Job) Input() string { return cmp.Or(j.Spec.On().Input, os.DevNull) }

// PerGPU formats an amount per GPU as "gres/gpu:4", or returns "" for 0.
func PerGPU[N uint32 | uint64](amount N) string {
	if amount == 0 {
		return ""
	}
	return fmt.Sprintf("gres/gpu:%d", amount)
}

// TRESPerTask formats the CPUs and GPUs of a task. It leaves out a single CPU, which is the default.
func (j *Job) TRESPerTask() string {
	if j.Spec.CPUsPerTask <= 1 {
		return notation.TRESPerTask("", j.Spec.On().GresPerTask)
	}
	return notation.TRESPerTask(fmt.Sprint(j.Spec.CPUsPerTask), j.Spec.On().GresPerTask)
}

// GresRequest formats generic resources as "gres/gpu:a100:2,gres/nic:1".
func GresRequest(gres core.Gres) string {
	if gres == "" {
		return ""
	}
	return "gres/" + strings.ReplaceAll(string(gres), ",", ",gres/")
}

// Star formats a count of sockets, cores or threads, which is "*" if the job does not specify it.
func Star(n uint32) string {
	if n == 0 {
		return "*"
	}
	return view.Decimal(n)
}

// Bit formats a switch as 0 or 1.
func Bit(on bool) string {
	if on {
		return "1"
	}
	return "0"
}
