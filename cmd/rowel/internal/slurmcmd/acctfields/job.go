package acctfields

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

type (
	job  = *core.Job
	step = view.Record
)

// identity returns the fields that name a job or step and give its outcome.
func (o *Options) identity() []definition {
	account := func(j job) string { return j.Spec.Account }
	return []definition{
		{"JobID", -12, word, job.DisplayID, step.ID},
		{
			"JobIDRaw", -12, word, func(j job) string { return j.ID.String() },
			func(r step) string { return r.Job.ID.String() + "." + r.Step.ID.String() },
		},
		{"JobName", 10, text, func(j job) string { return j.Spec.Name }, func(r step) string { return r.Step.Name }},
		{"Cluster", 10, word, func(job) string { return o.Cluster }, func(step) string { return o.Cluster }},
		{"User", 9, text, func(j job) string { return j.Spec.User }, nil},
		{"UID", 6, number, func(j job) string { return view.Decimal(j.Spec.UID) }, nil},
		{"Group", 9, word, func(j job) string { return slurmfmt.GroupName(j.Spec.GID) }, nil},
		{"GID", 6, number, func(j job) string { return view.Decimal(j.Spec.GID) }, nil},
		{"Account", 10, text, account, func(r step) string { return account(r.Job) }},
		{"Partition", 10, word, func(j job) string { return slurmjob.Of(j).Partitions() }, nil},
		{"Priority", 10, number, func(j job) string { return view.Decimal(j.Priority) }, nil},
		{"SubmitLine", 20, text, func(j job) string { return j.Spec.From().Line }, nil},
		{"FailedNode", 10, word, func(j job) string { return j.Failed().Node }, nil},
		{"StdIn", 20, text, func(j job) string { return input(j) }, nil},
		{"StdOut", 20, text, func(j job) string { return j.Spec.Output }, nil},
		{"StdErr", 20, text, func(j job) string { return j.Spec.Error }, nil},
		{"State", 10, text, state, func(r step) string { return r.Step.State.String() }},
		{"Reason", 22, word, func(j job) string { return j.Reason.String() }, nil},
		{"Flags", 19, word, Flags, nil},
		{"Restarts", 8, number, func(j job) string { return view.Decimal(slurmjob.Of(j).Restarts()) }, nil},
		{
			"ExitCode", 8, word, func(j job) string { return exitCode(j.ExitCode, j.Signal) },
			func(r step) string { return exitCode(r.Step.ExitCode, r.Step.Signal) },
		},
		{"DerivedExitCode", 15, word, func(j job) string {
			if !o.HasSteps {
				return ""
			}
			return exitCode(o.DerivedExit(j))
		}, nil},
	}
}

func sharedTexts() (table []definition) {
	for _, a := range slurmjob.Texts {
		for field := range strings.FieldsSeq(a.Fields) {
			name, digits, _ := strings.Cut(field, ":")
			width, _ := strconv.Atoi(digits)
			table = append(table, definition{name, width, text, func(j job) string { return a.Of(&slurmjob.Job{Job: j}) }, nil})
		}
	}
	return table
}

func state(j job) string {
	if j.State == core.JobCancelled && j.CancelledBy != "" {
		return "CANCELLED by " + j.CancelledBy
	}
	return j.State.String()
}

func exitCode(code, signal int32) string { return fmt.Sprintf("%d:%d", code, signal) }

// DerivedExit returns the highest exit code of a job's steps, without its batch script, or else the highest signal.
func (o *Options) DerivedExit(j *core.Job) (code, signal int32) {
	for _, r := range view.StepRecords(j, o.Steps) {
		if r.Step.ID <= core.InteractiveStep {
			code, signal = max(code, r.Step.ExitCode), max(signal, r.Step.Signal)
		}
	}
	if code != 0 {
		return code, 0
	}
	return 0, signal
}

// Flags names the scheduler that started a job. Rowel has only the main one.
func Flags(j *core.Job) string {
	if flags, imported := j.Imported().Get("Flags"); imported {
		return flags
	}
	if j.StartedAt.IsZero() {
		return ""
	}
	return "SchedMain"
}

// resources returns the fields of requested and allocated resources.
func (o *Options) resources() []definition {
	count := func(n uint64) string { return strconv.FormatUint(n, 10) }
	cpus := func(r step) string { return view.Decimal(r.Step.CPUs) }
	nodes := func(r step) string { return view.Decimal(r.Step.NodeCount) }
	return []definition{
		{"AllocCPUS", 10, number, func(j job) string { return count(slurmfmt.Allocated(j).CPUs) }, cpus},
		{"NCPUS", 10, number, func(j job) string { return count(slurmfmt.Allocated(j).CPUs) }, cpus},
		{"ReqCPUS", 8, number, func(j job) string { return count(slurmfmt.Requested(j).CPUs) }, cpus},
		{"AllocNodes", 10, number, func(j job) string { return strconv.Itoa(len(j.Placements)) }, nodes},
		{"NNodes", 8, number, func(j job) string { return view.Decimal(view.NodeCount(j)) }, nodes},
		{"ReqNodes", 8, number, func(j job) string { return view.Decimal(j.Spec.Nodes) }, nodes},
		{
			"NTasks", 8, number, o.unlessStrict(func(j job) string { return view.Decimal(j.Spec.Tasks) }),
			func(r step) string { return view.Decimal(r.Step.Tasks) },
		},
		{"NodeList", 15, word, NodeList, func(r step) string { return r.Step.Nodes }},
		{"ReqMem", 10, word, func(j job) string { return o.Units.Memory(slurmfmt.Requested(j).MemoryMiB) }, nil},
		{"ReqTRES", 10, word, func(j job) string { return slurmfmt.Requested(j).Sorted(o.Units) }, nil},
		{
			"AllocTRES", 10, word, func(j job) string { return slurmfmt.Allocated(j).Sorted(o.Units) },
			func(r step) string { return slurmfmt.StepTRES(r.Step).Sorted(o.Units) },
		},
	}
}

// unlessStrict returns a job's value for a field that Slurm fills only for steps.
func (o *Options) unlessStrict(value func(job) string) func(job) string {
	return func(j job) string {
		if o.Strict {
			return ""
		}
		return value(j)
	}
}

// NodeList returns a job's nodes as a host list, or Slurm's text for none.
func NodeList(j *core.Job) string {
	return cmp.Or(core.FoldHosts(j.NodeNames()), "None assigned")
}

// input returns the standard input of a job's script. An imported job has what Slurm has stored.
func input(j *core.Job) string {
	if j.Imported() != "" {
		return j.Spec.On().Input
	}
	return cmp.Or(j.Spec.On().Input, os.DevNull)
}
