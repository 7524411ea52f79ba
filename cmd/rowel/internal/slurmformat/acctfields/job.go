package acctfields

import (
	"cmp"
	"os"
	"strconv"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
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
		{name: "JobID", width: -12, kind: word, job: job.DisplayID, step: step.ID},
		{
			name: "JobIDRaw", width: -12, kind: word,
			job:  func(j job) string { return j.ID.String() },
			step: func(r step) string { return r.Job.ID.String() + "." + r.Step.ID.String() },
		},
		{
			name: "JobName", width: 10, kind: text,
			job:  func(j job) string { return j.Spec.Name },
			step: func(r step) string { return r.Step.Name },
		},
		{
			name: "Cluster", width: 10, kind: word,
			job:  func(job) string { return o.Cluster },
			step: func(step) string { return o.Cluster },
		},
		{name: "User", width: 9, kind: text, job: func(j job) string { return j.Spec.User }},
		{name: "UID", width: 6, kind: number, job: func(j job) string { return view.Decimal(j.Spec.UID) }},
		{name: "Group", width: 9, kind: word, job: func(j job) string { return slurmfmt.GroupName(j.Spec.GID) }},
		{name: "GID", width: 6, kind: number, job: func(j job) string { return view.Decimal(j.Spec.GID) }},
		{name: "Account", width: 10, kind: text, job: account, step: func(r step) string { return account(r.Job) }},
		{name: "Partition", width: 10, kind: word, job: func(j job) string { return slurmjob.Of(j).Partitions() }},
		{name: "Priority", width: 10, kind: number, job: func(j job) string { return view.Decimal(j.Priority) }},
		{name: "SubmitLine", width: 20, kind: text, job: func(j job) string { return j.Spec.From().Line }},
		{name: "FailedNode", width: 10, kind: word, job: func(j job) string { return j.Failed().Node }},
		{name: "StdIn", width: 20, kind: text, job: func(j job) string { return input(j) }},
		{name: "StdOut", width: 20, kind: text, job: func(j job) string { return j.Spec.Output }},
		{name: "StdErr", width: 20, kind: text, job: func(j job) string { return j.Spec.Error }},
		{name: "State", width: 10, kind: text, job: state, step: func(r step) string { return r.Step.State.String() }},
		{name: "Reason", width: 22, kind: word, job: func(j job) string { return j.Reason.String() }},
		{name: "Flags", width: 19, kind: word, job: Flags},
		{name: "Restarts", width: 8, kind: number, job: func(j job) string { return view.Decimal(slurmjob.Of(j).Restarts()) }},
		{
			name: "ExitCode", width: 8, kind: word,
			job:  func(j job) string { return slurmjob.Of(j).Exit().String() },
			step: func(r step) string { return slurmjob.StepExit(r.Step).String() },
		},
		{
			name: "DerivedExitCode", width: 15, kind: word,
			job: func(j job) string {
				if !o.HasSteps {
					return ""
				}
				return o.DerivedExit(j).String()
			},
		},
	}
}

func sharedTexts() (table []definition) {
	for _, a := range slurmjob.Texts {
		for _, field := range a.Fields {
			table = append(table, definition{
				name: field.Name, width: field.Width, kind: text,
				job: func(j job) string { return a.Of(&slurmjob.Job{Job: j}) },
			})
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

// DerivedExit returns the exit status that a job's steps give it.
func (o *Options) DerivedExit(j *core.Job) slurmjob.Status {
	return slurmjob.DerivedExit(view.StepRecords(j, o.Steps))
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
		{
			name: "AllocCPUS", width: 10, kind: number,
			job:  func(j job) string { return count(slurmfmt.Allocated(j).CPUs) },
			step: cpus,
		},
		{name: "NCPUS", width: 10, kind: number, job: func(j job) string { return count(slurmfmt.Allocated(j).CPUs) }, step: cpus},
		{name: "ReqCPUS", width: 8, kind: number, job: func(j job) string { return count(slurmfmt.Requested(j).CPUs) }, step: cpus},
		{
			name: "AllocNodes", width: 10, kind: number,
			job:  func(j job) string { return strconv.Itoa(len(j.Placements)) },
			step: nodes,
		},
		{name: "NNodes", width: 8, kind: number, job: func(j job) string { return view.Decimal(view.NodeCount(j)) }, step: nodes},
		{name: "ReqNodes", width: 8, kind: number, job: func(j job) string { return view.Decimal(j.Spec.Nodes) }, step: nodes},
		{
			name: "NTasks", width: 8, kind: number,
			step: func(r step) string { return view.Decimal(r.Step.Tasks) },
		},
		{name: "NodeList", width: 15, kind: word, job: NodeList, step: func(r step) string { return r.Step.Nodes }},
		{name: "ReqMem", width: 10, kind: word, job: func(j job) string { return o.Units.Memory(slurmfmt.Requested(j).MemoryMiB) }},
		{name: "ReqTRES", width: 10, kind: word, job: func(j job) string { return slurmfmt.Requested(j).Sorted(o.Units) }},
		{
			name: "AllocTRES", width: 10, kind: word,
			job:  func(j job) string { return slurmfmt.Allocated(j).Sorted(o.Units) },
			step: func(r step) string { return slurmfmt.StepTRES(r.Step).Sorted(o.Units) },
		},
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
