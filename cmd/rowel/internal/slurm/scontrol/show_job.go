package scontrol

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func showJobs(s *session, args []string) error {
	list := identifiers(args)
	refs, err := jobflag.ParseRefs([]string{list})
	if err != nil {
		return slurmcli.Failf(s.Context, "scontrol_print_job error: %s: %v", slurmjob.InvalidID, err)
	}
	return s.connect(func(from *client.Client, cluster string) error {
		settings := sync.OnceValues(func() (core.SlurmSettings, error) { return from.SlurmSettings(s.ctx()) })
		if !slurmcli.WantsDocument(s.Context) {
			go func() { _, _ = settings() }() // in the same round trip as the jobs
		}
		records, unknown, err := slurmjob.Fetch(s.ctx(), from, refs)
		if err != nil {
			return err
		}
		if len(records) > 0 || !unknown {
			err = writeJobs(s, from, slurmjob.Wrap(records, cluster), cluster, settings)
		}
		if err == nil && unknown {
			return slurmcli.Failf(s.Context, "slurm_load_jobs error: %s", slurmjob.InvalidID)
		}
		return err
	})
}

func writeJobs(
	s *session, from *client.Client, jobs []*slurmjob.Job, cluster string, loadSettings func() (core.SlurmSettings, error),
) error {
	if slurmcli.WantsDocument(s.Context) {
		return slurmjob.WriteDocument(s.Context, from, cluster, jobs, s.now())
	}
	err := cmp.Or(slurmjob.LoadExpected(s.ctx(), from, jobs), slurmjob.LoadNodeCounts(s.ctx(), from, jobs))
	if err == nil && s.Bool("details") {
		err = slurmjob.LoadDerived(s.ctx(), from, jobs)
	}
	var details jobAssignments
	if err == nil && s.Bool("details") {
		details, err = loadAssignments(s, from, jobs)
	}
	var settings core.SlurmSettings
	if err == nil {
		settings, err = loadSettings()
	}
	if err != nil {
		return err
	}
	records := make([]record, len(jobs))
	for i, j := range jobs {
		layout := slices.Concat(jobState(j, s.now(), s.Bool("details")), jobResources(j, details, settings.SingleTRESLine), jobFiles(j))
		records[i] = append(withAttributes(layout, j, s.now()), jobExtras(j)...)
	}
	return s.writeRecords("jobs", records)
}

func jobState(j *slurmjob.Job, now time.Time, details bool) record {
	spec, on := j.Spec, j.Spec.On()
	minTime, schedule := notAvailable, scrontab.Schedule(j.Job)
	if on.MinTime > 0 {
		minTime = notation.Duration(on.MinTime)
	}
	return record{
		{
			"JobId", j.ID, "ArrayJobId", ifSet(j.ArrayID), "ArrayTaskId", ifSet(j.ArrayTask()),
			"ArrayTaskThrottle", ifSet(j.Throttle()), "HetJobId", ifSet(j.HetLeader()), "HetJobOffset", ifSet(j.HetOffset()),
			"JobName", spec.Name,
		},
		{"HetJobIdSet", orOmitted},
		{
			"UserId", fmt.Sprintf("%s(%d)", spec.User, spec.UID),
			"GroupId", fmt.Sprintf("%s(%d)", slurmfmt.GroupName(spec.GID), spec.GID), "MCS_label", notAvailable,
		},
		{
			"Priority", fromTable, "Nice", spec.Nice, "Account", fromTable, "QOS", fromTable,
			"WCKey", orOmitted,
		},
		{"JobState", j.State, "Reason", strings.ReplaceAll(j.ReasonText(), " ", "_"), "Dependency", fromTable},
		{
			"Requeue", slurmjob.Bit(j.Requeueable()), "Restarts", j.Restarts(), "BatchFlag", slurmjob.Bit(j.Batch()),
			"Reboot", 0, "ExitCode", j.Exit(),
		},
		{"DerivedExitCode", when(details, j.Derived)},
		{"RunTime", notation.Duration(j.Accounted(now)), "TimeLimit", notation.TimeLimit(spec.TimeLimit), "TimeMin", minTime},
		{"SubmitTime", fromTable, "EligibleTime", fromTable},
		{"AccrueTime", fromTable},
		{"StartTime", fromTable, "EndTime", fromTable, "Deadline", orElse(notAvailable)},
		{"CronJob", when(schedule != "", "Yes"), "CrontabSpec", when(schedule != "", `"`+schedule+`"`)},
		{"PreemptTime", orOmitted},
		{
			"SuspendTime", timeOr(j.Paused().Since, now, "None"), "SecsPreSuspend", int64(j.BeforeSuspension().Seconds()),
			"LastSchedEval", fromTable, "Scheduler", "Main",
		},
		{"Partition", j.Partitions(), "AllocNode:Sid", orNull(spec.From().Host) + ":0"},
		{"ReqNodeList", fromTable, "ExcNodeList", fromTable},
		{"NodeList", j.NodeList(), "SchedNodeList", orOmitted},
		{"BatchHost", orOmitted},
		{"FailedNode", when(j.Failed().Node != "", j.Failed().Node)},
	}
}

// jobResources adds a line for each node unless details is nil.
func jobResources(j *slurmjob.Job, details jobAssignments, singleTRES bool) record {
	spec, on := j.Spec, j.Spec.On()
	total, units, star := j.TRES(), slurmfmt.Units{}, slurmjob.Star
	nodes := fmt.Sprint(j.NodeCount())
	if j.State == core.JobPending && spec.MaxNodes > spec.Nodes {
		nodes += fmt.Sprintf("-%d", spec.MaxNodes)
	}
	r := record{
		{
			"NumNodes", nodes, "NumCPUs", total.CPUs, "NumTasks", fromTable, "CPUs/Task", fromTable,
			"ReqB:S:C:T", fmt.Sprintf("0:%d:%s:%s", on.Layout.Sockets, star(on.Layout.CoresPerSocket),
				star(on.Layout.ThreadsPerCore)),
		},
		{"TRES", total.Format(units)}, // before Slurm 23.02, which has the next two instead
		{"ReqTRES", when(!singleTRES, slurmfmt.Requested(j.Job).Format(units))},
		{"AllocTRES", when(!singleTRES, orNull(slurmfmt.Reserved(j.Job).Format(units)))},
		{
			"Socks/Node", star(on.Layout.Sockets),
			"NtasksPerN:B:S:C", fmt.Sprintf("%d:0:%s:*", on.TasksPerNode, star(on.Layout.TasksPerSocket)), "CoreSpec", "*",
		},
	}
	if details != nil && len(j.Placements) > 0 {
		r = append(r, []any{"JOB_GRES", orNull(total.Gres)})
		for _, p := range j.Placements {
			r = append(r, details.nodeLine(j.ID, p))
		}
	}
	return append(r, record{
		{
			"MinCPUsNode", fromTable, "MinMemoryNode", when(spec.MemPerCPU == 0, units.Memory(spec.MemoryMiB)),
			"MinMemoryCPU", when(spec.MemPerCPU > 0, units.Memory(spec.MemPerCPU)),
			"MinMemoryTRES", when(on.MemPerGPU > 0, units.Memory(on.MemPerGPU)), "MinTmpDiskNode", units.Memory(on.TmpMiB),
		},
		{"Features", fromTable, "Prefer", orOmitted, "DelayBoot", "00:00:00"},
		{"Reservation", orOmitted},
		{
			"OverSubscribe", j.OverSubscribe(), "Contiguous", slurmjob.Bit(on.Contiguous), "Licenses", fromTable,
			"Network", null,
		},
	}...)
}

// orElse stands for the value of its key in package slurmjob, and is the text for none.
type orElse string

const fromTable, orOmitted orElse = null, ""

// withAttributes fills in those values, and adds a line for each text that the record lacks.
func withAttributes(r record, j *slurmjob.Job, now time.Time) record {
	slots := map[any]*any{}
	for _, line := range r {
		for i := 0; i < len(line); i += 2 {
			slots[line[i]] = &line[i+1]
		}
	}
	fill := func(key, value, none string) {
		if slot := slots[key]; slot == nil {
			r = append(r, []any{key, ifSet(value)})
		} else if text, open := (*slot).(orElse); open {
			*slot = ifSet(cmp.Or(value, strings.Replace(string(text), null, none, 1)))
		}
	}
	for _, a := range &slurmjob.Texts {
		fill(a.Key, a.Of(j), null)
	}
	for _, a := range &slurmjob.Times {
		fill(a.Key, timeOr(a.Of(j), now, ""), slurmfmt.Time(time.Time{}, now))
	}
	for _, a := range &slurmjob.Counts {
		fill(a.Key, view.Decimal(a.Of(j)), "")
	}
	return r
}

func jobFiles(j *slurmjob.Job) record {
	spec := j.Spec
	file := func(pattern string) any { return when(j.Batch(), orNull(j.File(pattern, true))) }
	return record{
		{"Command", fromTable},
		{"WorkDir", spec.WorkDir},
		{"AdminComment", orOmitted},
		{"Comment", orOmitted},
		{"StdErr", file(view.ErrorFile(spec))},
		{"StdIn", file(j.Input())},
		{"StdOut", file(spec.Output)},
	}
}

// jobExtras has the last of Slurm's pairs, followed by Rowel's own.
func jobExtras(j *slurmjob.Job) record {
	spec, on := j.Spec, j.Spec.On()
	return record{
		{"MailUser", when(on.MailOn != "", cmp.Or(on.MailTo, spec.User)), "MailType", ifSet(on.MailOn)},
		{
			"Attempt", j.Attempt, "Policy", ifSet(j.PlacedBy().Policy), "Cycle", ifSet(j.PlacedBy().Cycle),
			"CancelledBy", ifSet(j.CancelledBy), "PreemptedBy", ifSet(j.Paused().PreemptedBy), "RequeuedBy", ifSet(j.RequeuedBy),
		},
		{"PolicyHints", ifSet(join(on.Hints))},
		{"Message", ifSet(j.Message)},
	}
}

func showSteps(s *session, args []string) error {
	refs, err := jobflag.ParseStepRefs([]string{identifiers(args)})
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, cluster string) error {
		steps, err := slurmcli.NamedSteps(s.Context, from, refs, false)
		switch {
		case core.KindOf(err) == core.NotFound:
			return slurmcli.Failf(s.Context, "slurm_get_job_steps error: %s", slurmjob.InvalidID)
		case err != nil:
			return err
		case slurmcli.WantsDocument(s.Context):
			return slurmcli.WriteDocument(s.Context, cluster, "", slurmfmt.Object{"steps": slurmjob.StepsJSON(steps, cluster,
				s.now())})
		case len(steps) == 0 && len(refs) > 0:
			return s.notFound("Job step", refs[0].String())
		}
		records := make([]record, len(steps))
		for i, r := range steps {
			step := r.Step
			records[i] = record{
				{
					"StepId", slurmjob.StepID(r), "UserId", r.Job.Spec.UID, "StartTime", slurmfmt.Time(step.StartedAt, s.now()),
					"TimeLimit", notation.TimeLimit(step.TimeLimit),
				},
				{"State", step.State, "Partition", r.Job.Spec.Partition, "NodeList", step.Nodes},
				{"Nodes", step.NodeCount, "CPUs", step.CPUs, "Tasks", step.Tasks, "Name", step.Name, "Network", null},
				{"TRES", slurmjob.StepTRES(step)},
				{"ResvPorts", null},
				{"CPUFreqReq", "Default"},
				{"SrunHost:Pid", null + ":0"},
				{"TresPerStep", ifSet(slurmjob.GresRequest(slurmfmt.StepGres(step)))},
			}
		}
		return s.writeRecords("job steps", records)
	})
}
