package squeue

import (
	"cmp"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// listSteps implements squeue --steps.
func listSteps(c *cli.Context, now time.Time) error {
	if c.Bool("start") {
		return command.UsageErrorf("%s: --steps lists running steps and cannot be combined with --start", command.Name(c))
	}
	var clusterName string
	fields := StepFields(now, &clusterName)
	layout, compare, err := parseFormat(c, fields, stepFormat, "P,i")
	if err != nil {
		return err
	}
	wanted, err := parseFilter(c, now)
	if err != nil {
		return err
	}
	refs, err := jobflag.ParseStepRefs(append(c.Args().Slice(), c.String("steps")))
	if err != nil {
		return err
	}
	nodes, _ := listedNodes(c) // parseFilter has reported the error
	return query(c, shows(c, layout, fields, "Cluster"), func(from *client.Client, cluster string) error {
		clusterName = cluster
		jobs, err := wanted.fetch(c, from, true) // only pending jobs are abridged
		if err != nil {
			return err
		}
		jobs = slices.DeleteFunc(jobs, func(j *core.Job) bool {
			names := func(ref jobflag.StepRef) bool { return jobflag.RefersTo(ref.Job, j) }
			return len(refs) > 0 && !slices.ContainsFunc(refs, names)
		})
		records, err := slurmcli.RunningSteps(c, from, jobs, false)
		if err != nil {
			return err
		}
		records = slices.DeleteFunc(slurmcli.SelectRecords(records, refs), func(r view.Record) bool {
			own, _ := core.ExpandHosts(r.Step.Nodes) // an invalid list matches nothing
			return nodes != nil && !overlap(own, nodes)
		})
		slices.SortFunc(records, func(a, b view.Record) int { return cmp.Or(compare(a, b), compareSteps(a, b)) })
		if slurmcli.WantsDocument(c) {
			return slurmcli.WriteDocument(c, cluster, "", slurmfmt.Object{"steps": slurmjob.StepsJSON(records, cluster, now)})
		}
		return writeTable(c, layout, records, cluster, now)
	})
}

func compareSteps(a, b view.Record) int { return a.Step.Compare(b.Step.StepKey) }

// StepFields returns the fields of squeue --steps. The cluster's name is read when a value is formatted.
func StepFields(now time.Time, cluster *string) []columns.Field[view.Record] {
	type step = view.Record
	id := field(column{Name: "StepID", Title: "STEPID", Letter: "i"}, slurmjob.StepID)
	id.Compare = compareSteps
	return slices.Concat([]columns.Field[step]{
		id,
		text(column{Name: "StepName", Aliases: []string{"Name"}, Title: "NAME", Letter: "j"},
			null, func(r step) string { return r.Step.Name }),
		field(column{Name: "StepState", Title: "STATE"}, func(r step) string { return r.Step.State.String() }),
		number(column{Name: "JobID", Title: "JOB_ID"}, func(r step) core.JobID { return r.Job.ID }),
		number(column{Name: "ArrayJobID", Title: "ARRAY_JOB_ID"}, func(r step) core.JobID { return r.Job.ArrayID }),
		optional(column{Name: "ArrayTaskID", Title: "ARRAY_TASK_ID"}, notAvailable, func(r step) string {
			return (&slurmjob.Job{Job: r.Job}).ArrayTask()
		}),
		text(column{Name: "UserName", Title: "USER", Letter: "u"}, null, func(r step) string { return r.Job.Spec.User }),
		number(column{Name: "UserID", Title: "UID", Letter: "U"}, func(r step) uint32 { return r.Job.Spec.UID }),
		field(column{Name: "Partition", Title: "PARTITION", Letter: "P"}, func(r step) string { return r.Job.Spec.Partition }),
		field(column{Name: "Cluster", Title: "CLUSTER"}, func(step) string { return *cluster }),
		field(column{Name: "Nodes", Title: "NODELIST", Letter: "N"}, func(r step) string { return r.Step.Nodes }),
		number(column{Name: "NumTasks", Title: "TASKS", Letter: "A"}, func(r step) uint32 { return r.Step.Tasks }),
		number(column{Name: "NumCPUs", Title: "NUM_CPUS"}, func(r step) uint32 { return r.Step.CPUs }),
		optional(column{Name: "tres-per-step", Aliases: []string{"tres-per-job"}, Title: "TRES_PER_STEP", Letter: "b"},
			null, func(r step) string {
				return slurmjob.GresRequest(slurmfmt.StepGres(r.Step))
			}),
		field(column{Name: "tres-alloc", Title: "TRES_ALLOC"}, func(r step) string { return slurmjob.StepTRES(r.Step) }),
		duration(column{Name: "TimeLimit", Title: "TIME_LIMIT", Letter: "l"},
			func(r step) time.Duration { return cmp.Or(r.Step.TimeLimit, forever) }),
		duration(column{Name: "TimeUsed", Title: "TIME", Letter: "M"}, func(r step) time.Duration { return r.Elapsed(now) }),
		timestamp(column{Name: "StartTime", Title: "START_TIME", Letter: "S"},
			now, func(r step) time.Time { return r.Step.StartedAt }),
	}, constants[step](null,
		column{Name: "Container", Title: "CONTAINER"},
		column{Name: "ContainerID", Title: "CONTAINER_ID"},
		column{Name: "cpus-per-tres", Title: "CPUS_PER_TRES"},
		column{Name: "mem-per-tres", Title: "MEM_PER_TRES"},
		column{Name: "Network", Title: "NETWORK"},
		column{Name: "ResvPort", Aliases: []string{"ResvPorts"}, Title: "RESERVED_PORTS"},
		column{Name: "STDERR", Title: "STDERR"},
		column{Name: "STDIN", Title: "STDIN"},
		column{Name: "STDOUT", Title: "STDOUT"},
		column{Name: "tres-bind", Title: "TRES_BIND"},
		column{Name: "tres-freq", Title: "TRES_FREQ"},
		column{Name: "tres-per-node", Title: "TRES_PER_NODE"},
		column{Name: "tres-per-socket", Title: "TRES_PER_SOCKET"},
		column{Name: "tres-per-task", Title: "TRES_PER_TASK"},
	),
		constants[step](notAvailable, column{Name: "CPUFreq", Title: "CPU_FREQ"}))
}
