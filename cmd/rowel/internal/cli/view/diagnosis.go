package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// TaskFailure is the JSON form of the task that failed first.
type TaskFailure struct {
	Step        string     `json:"step"`          // number of the step, or "batch" for the script
	Task        uint32     `json:"task"`          // rank of the task
	Node        string     `json:"node"`          // node of the task
	At          *time.Time `json:"at"`            // when it ended
	ExitCode    int32      `json:"exit_code"`     // exit code; 0 if a signal ended it
	Signal      *int32     `json:"signal"`        // signal that killed it; null: none
	OutOfMemory bool       `json:"out_of_memory"` // the kernel killed it at the job's memory limit
}

func toTaskFailure(f core.TaskFailure) *TaskFailure {
	if f.Node == "" {
		return nil
	}
	return &TaskFailure{
		Step: f.Step.String(), Task: f.Task, Node: f.Node, At: TimeOrNull(f.At), ExitCode: f.ExitCode, Signal: OrNull(f.Signal),
		OutOfMemory: f.OutOfMemory,
	}
}

// failureOutput is the part of a job's JSON about its failure.
type failureOutput struct {
	FirstFailure *TaskFailure `json:"first_failure"` // the task that failed first; null: none
	FailedNode   *string      `json:"failed_node"`   // the faulty node of a NODE_FAIL; null: none is known
	FailureCause *string      `json:"failure_cause"` // its health check, or "down", "drained", "launch" or "unconfirmed_shutdown"
	Waived       bool         `json:"waived"`        // the attempt is not billed
}

func toFailureOutput(j *core.Job) failureOutput {
	first, _ := j.FirstFailure()
	failure := j.Failed()
	return failureOutput{
		FirstFailure: toTaskFailure(first), FailedNode: OrNull(failure.Node), FailureCause: OrNull(failure.Cause), Waived: failure.Waived,
	}
}

// Diagnosis is the JSON form of what explain says about a job that has started.
type Diagnosis struct {
	State core.JobState `json:"state"` // job state; see docs/states.md
	failureOutput
	Findings       []string         `json:"findings"`        // the sentences of the text, the most important first
	Output         *string          `json:"output"`          // lines around the first failure, or the last lines; null: not readable
	SilenceSeconds *float64         `json:"silence_seconds"` // time without output until now, or until the time limit; null: unknown
	Nodes          []activityOutput `json:"nodes"`           // use of each node in the last half minute
	Outlier        *string          `json:"outlier"`         // the node that differs from the others; null: none does
}

type activityOutput struct {
	Node        string   `json:"node"`         // node name
	CPUs        uint32   `json:"cpus"`         // allocated CPUs
	BusyCPUs    float64  `json:"busy_cpus"`    // mean number of busy CPUs
	MemoryBytes uint64   `json:"memory_bytes"` // resident memory
	BusyGPUs    *float64 `json:"busy_gpus"`    // mean number of busy GPUs; null: not measured
}

func toDiagnosis(job *core.Job, d *core.Diagnosis) *Diagnosis {
	if d == nil {
		return nil
	}
	out := &Diagnosis{
		State: job.State, failureOutput: toFailureOutput(job), Findings: append([]string{}, d.Findings(job, notation.Time)...),
		Output: OrNull(d.Output), SilenceSeconds: OrNull(d.Silence.Seconds()), Outlier: OrNull(d.Outlier),
	}
	out.FirstFailure = toTaskFailure(d.First)
	out.Nodes = List(d.Nodes, func(n core.NodeActivity) activityOutput {
		shown := activityOutput{Node: n.Node, CPUs: n.CPUs, BusyCPUs: n.BusyCPUs, MemoryBytes: n.MemoryBytes}
		if n.GPUs > 0 {
			shown.BusyGPUs = &n.BusyGPUs
		}
		return shown
	})
	return out
}

// maxActivityRows bounds the nodes that a reader is shown.
const maxActivityRows = 32

// ShownNodes returns the first nodes of a diagnosis, and the one that differs from the others.
func ShownNodes(d *core.Diagnosis) (shown []core.NodeActivity) {
	for i, n := range d.Nodes {
		if i < maxActivityRows || n.Node == d.Outlier {
			shown = append(shown, n)
		}
	}
	return shown
}

// DiagnosisText returns the findings, the output and the nodes' use, or "" if there is nothing to say.
func DiagnosisText(job *core.Job, d *core.Diagnosis) string {
	text := strings.TrimPrefix(d.Text(job, notation.Time), "\n")
	if len(d.Nodes) == 0 {
		return text
	}
	t := NewTable(Left("NODE"), Right("BUSY-CPUS"), Right("BUSY-GPUS"), Right("MEMORY"))
	shown := ShownNodes(d)
	for _, n := range shown {
		gpus := "-"
		if n.GPUs > 0 {
			gpus = fmt.Sprintf("%.1f/%g", n.BusyGPUs, n.GPUs)
		}
		t.Add(n.Node, fmt.Sprintf("%.1f/%d", n.BusyCPUs, n.CPUs), gpus, notation.Memory((n.MemoryBytes+1<<20-1)>>20))
	}
	text += "\n" + t.Text(true)
	if more := len(d.Nodes) - len(shown); more > 0 {
		text += fmt.Sprintf("and %d more, which rowel explain --json has\n", more)
	}
	return text
}
