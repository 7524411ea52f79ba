package squeue

import (
	"cmp"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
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
	id := field("StepID STEPID i", slurmjob.StepID)
	id.Compare = compareSteps
	return slices.Concat([]columns.Field[step]{
		id,
		text("StepName,Name NAME j", null, func(r step) string { return r.Step.Name }),
		field("StepState STATE", func(r step) string { return r.Step.State.String() }),
		number("JobID JOB_ID", func(r step) core.JobID { return r.Job.ID }),
		number("ArrayJobID ARRAY_JOB_ID", func(r step) core.JobID { return r.Job.ArrayID }),
		optional("ArrayTaskID ARRAY_TASK_ID", notAvailable, func(r step) string {
			return (&slurmjob.Job{Job: r.Job}).ArrayTask()
		}),
		text("UserName USER u", null, func(r step) string { return r.Job.Spec.User }),
		number("UserID UID U", func(r step) uint32 { return r.Job.Spec.UID }),
		field("Partition PARTITION P", func(r step) string { return r.Job.Spec.Partition }),
		field("Cluster CLUSTER", func(step) string { return *cluster }),
		field("Nodes NODELIST N", func(r step) string { return r.Step.Nodes }),
		number("NumTasks TASKS A", func(r step) uint32 { return r.Step.Tasks }),
		number("NumCPUs NUM_CPUS", func(r step) uint32 { return r.Step.CPUs }),
		optional("tres-per-step,tres-per-job TRES_PER_STEP b", null, func(r step) string {
			return slurmjob.GresRequest(slurmfmt.StepGres(r.Step))
		}),
		field("tres-alloc TRES_ALLOC", func(r step) string { return slurmjob.StepTRES(r.Step) }),
		duration("TimeLimit TIME_LIMIT l", func(r step) time.Duration { return cmp.Or(r.Step.TimeLimit, forever) }),
		duration("TimeUsed TIME M", func(r step) time.Duration { return r.Elapsed(now) }),
		timestamp("StartTime START_TIME S", now, func(r step) time.Time { return r.Step.StartedAt }),
	}, constants[step](null, "Container CONTAINER", "ContainerID CONTAINER_ID", "cpus-per-tres CPUS_PER_TRES",
		"mem-per-tres MEM_PER_TRES", "Network NETWORK", "ResvPort,ResvPorts RESERVED_PORTS", "STDERR STDERR", "STDIN STDIN",
		"STDOUT STDOUT", "tres-bind TRES_BIND", "tres-freq TRES_FREQ", "tres-per-node TRES_PER_NODE",
		"tres-per-socket TRES_PER_SOCKET", "tres-per-task TRES_PER_TASK"),
		constants[step](notAvailable, "CPUFreq CPU_FREQ"))
}
