package slurmjob

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type (
	object = slurmfmt.Object
	row    = slurmschema.Row
)

// Common values are boxed once: a long list would otherwise spend most of its time allocating them. Do not modify them.
var (
	unset, infinite, zero, one any = slurmfmt.Unset(), slurmfmt.Infinite(), slurmfmt.Number(0), slurmfmt.Number(1)
	success, noProfile         any = slurmfmt.ExitCode(core.JobCompleted, 0, 0), []string{"NOT_SET"}
)

type whole interface{ ~int64 | ~uint32 | ~uint64 }

func number[N whole](n N) any { return numberOr(n, zero) }

func numberOr[N whole](n N, ifZero any) any {
	switch n {
	case 0:
		return ifZero
	case 1:
		return one
	}
	return slurmfmt.Number(n)
}

func at(t time.Time) any {
	if t.IsZero() {
		return zero
	}
	return slurmfmt.Timestamp(t)
}

func exitCode(state core.JobState, status Status) any {
	if status == (Status{}) && state != core.JobFailed {
		return success
	}
	return slurmfmt.ExitCode(state, status.Code, status.Signal)
}

// WriteDocument prints jobs as squeue --json and scontrol --json show job do.
func WriteDocument(c *cli.Context, from *client.Client, cluster string, jobs []*Job, now time.Time) error {
	list, err := JSON(c.Context, from, jobs)
	if err != nil {
		return err
	}
	return slurmcli.WriteDocument(c, cluster, "openapi_job_info_resp", object{
		"jobs": list, "last_update": slurmfmt.Timestamp(now), "last_backfill": slurmfmt.Number(0),
	})
}

// JSON loads the jobs' further data, and returns their records for slurmschema's job_info. These are large, so each
// is built on demand.
func JSON(ctx context.Context, from *client.Client, jobs []*Job) (slurmschema.Rows, error) {
	return func(yield func(row) bool) {
		// Rowel does not have these concepts, and their values are not the zero of their types.
		r := row{
			"profile", noProfile, "thread_spec", 32766, "tasks_per_core", infinite, "delay_boot", zero, "max_cpus", zero,
			"preemptable_time", zero, "resize_time", zero, "tasks_per_board", zero, "tasks_per_tres", zero,
		}
		fixed := len(r)
		for _, j := range jobs {
			if r = j.appendAllocation(j.appendRequest(j.appendState(j.appendIdentity(r[:fixed])))); !yield(r) {
				return
			}
		}
	}, cmp.Or(LoadExpected(ctx, from, jobs), LoadNodeCounts(ctx, from, jobs), LoadDerived(ctx, from, jobs))
}

// StatesJSON returns only the ID and state of each job.
func StatesJSON(jobs []*Job) []object {
	return view.List(jobs, func(j *Job) object {
		return object{"job_id": j.DisplayID(), "state": []string{j.State.String()}}
	})
}

// mailJSON returns the events of --mail-type under their names in Slurm's schema.
func mailJSON(events string) []string {
	names := []string{}
	for _, event := range slurmfmt.List(strings.ReplaceAll(events, "ALL", "BEGIN,END,FAIL,REQUEUE,INVALID_DEPEND")) {
		if percent, ok := strings.CutPrefix(event, "TIME_LIMIT"); ok {
			event = "TIME=" + cmp.Or(strings.TrimPrefix(percent, "_"), "100") + "%"
		} else if event == "INVALID_DEPEND" {
			event = "INVALID_DEPENDENCY"
		}
		if !slices.Contains(names, event) {
			names = append(names, event)
		}
	}
	return names
}

// files returns a filename pattern as scontrol shows it, and expanded.
func (j *Job) files(name string) (shown, expanded any) {
	path := j.File(name, false)
	if shown = path; !strings.ContainsAny(path, `%\`) && (name == path || isDefaultFile(name)) {
		return shown, shown
	}
	return shown, j.File(name, true)
}

// signed returns -1 for an unknown UID or GID.
func signed(id uint32) int64 {
	if id == math.MaxUint32 {
		return -1
	}
	return int64(id)
}

func (j *Job) appendIdentity(r row) row {
	s, on := j.Spec, j.Spec.On()
	index, pending := unset, ""
	if j.ArrayMaster() {
		pending = j.ArrayTask()
	} else if j.ArrayID != 0 {
		index = number(j.ArrayIndex)
	}
	input, inputPath := j.files(j.Input())
	output, outputPath := j.files(s.Output)
	errors, errorsPath := output, outputPath
	if name := view.ErrorFile(s); name != s.Output {
		errors, errorsPath = j.files(name)
	}
	return append(r,
		"job_id", j.ID, "cluster", j.Cluster,
		"array_job_id", number(j.ArrayID), "array_task_id", index, "array_task_string", pending,
		"array_max_tasks", number(j.Throttle()),
		"het_job_id", number(j.HetLeader()), "het_job_offset", number(on.HetOffset),
		"user_id", s.UID, "user_name", s.User, "group_id", s.GID, "group_name", slurmfmt.GroupName(s.GID),
		"partition", j.Partitions(),
		"batch_flag", j.Batch(), "allocating_node", s.From().Host, "submit_line", j.SubmitLine(), "failed_node", j.Failed().Node,
		"signed_user_id", signed(s.UID), "signed_group_id", signed(s.GID),
		"standard_input", input, "standard_output", output, "standard_error", errors,
		"stdin_expanded", inputPath, "stdout_expanded", outputPath, "stderr_expanded", errorsPath,
		"step_id", object{"job_id": number(j.ID), "step_id": "entire"},
		"mail_type", mailJSON(on.MailOn), "mail_user", cmp.Or(on.MailTo, s.User),
	)
}

func (j *Job) appendState(r row) row {
	return append(r,
		"job_state", []string{j.State.String()}, "state_reason", j.Reason.String(), "state_description", j.Message,
		"hold", j.Held != core.NotHeld, "nice", j.Spec.Nice,
		"requeue", j.Requeueable(), "restart_cnt", j.Restarts(),
		"exit_code", exitCode(j.State, j.Exit()),
		"derived_exit_code", exitCode(core.JobCompleted, j.Derived),
		"suspend_time", at(j.Paused().Since), "pre_sus_time", number(j.BeforeSuspension()/time.Second),
	)
}

func (j *Job) appendRequest(r row) row {
	s, on := j.Spec, j.Spec.On()
	optional := func(n uint32) any { return numberOr(n, unset) }
	perNode := number(s.MemoryMiB)
	if s.MemPerCPU > 0 {
		perNode = unset
	}
	var shared, exclusive []string
	switch j.OverSubscribe() {
	case "NO":
		shared, exclusive = []string{"none"}, []string{"true"}
	case "USER":
		shared, exclusive = []string{"user"}, []string{"user"}
	case "YES":
		shared, exclusive = []string{"oversubscribe"}, []string{"false"}
	}
	for _, text := range &Texts {
		r = append(r, text.Member, text.Of(j))
	}
	for _, point := range &Times {
		r = append(r, point.Member, at(point.Of(j)))
	}
	for _, count := range &Counts {
		r = append(r, count.Member, number(count.Of(j)))
	}
	return append(r,
		"time_limit", slurmfmt.Limit(s.TimeLimit), "time_minimum", number(on.MinTime/time.Minute),
		"tasks_per_node", number(on.TasksPerNode),
		"max_nodes", number(s.MaxNodes),
		"memory_per_node", perNode, "memory_per_cpu", numberOr(s.MemPerCPU, unset),
		"minimum_tmp_disk_per_node", number(on.TmpMiB),
		"sockets_per_node", optional(on.Layout.Sockets), "cores_per_socket", optional(on.Layout.CoresPerSocket),
		"threads_per_core", optional(on.Layout.ThreadsPerCore),
		"tasks_per_socket", numberOr(on.Layout.TasksPerSocket, infinite),
		"contiguous", on.Contiguous, "shared", shared,
		"exclusive", exclusive, "oversubscribe", j.OverSubscribe() == "YES", "segment_size", j.Hint(core.HintSegment),
		"required_switches", j.Hint(core.HintSwitches), "maximum_switch_wait_time", j.Hint(core.HintSwitchesWait),
		"tres_req_str", slurmfmt.Requested(j.Job).Format(slurmfmt.Units{}),
	)
}

func (j *Job) appendAllocation(r row) row {
	total, allocated := j.TRES(), slurmfmt.Reserved(j.Job)
	var resources any // null without an allocation
	gres, nodes := []string{}, make([]object, len(j.Placements))
	for i, p := range j.Placements {
		nodes[i] = object{
			"index": i, "name": p.Node, "cpus": object{"count": p.CPUs, "used": 0},
			"memory": object{"allocated": p.MemoryMiB + p.MemoryShareMiB, "used": 0}, "sockets": []object{},
		}
		if p.Gres != "" {
			gres = append(gres, string(p.Gres))
		}
	}
	if len(nodes) > 0 {
		resources = object{
			"select_type": []string{"CPU"}, "consumable_resources": []string{"CR_CPU"}, "cpus": total.CPUs,
			"threads_per_core": numberOr(j.Spec.On().Layout.ThreadsPerCore, unset),
			"nodes": object{
				"count": len(nodes), "select_type": []string{"ONE_ROW"}, "list": j.NodeList(),
				"whole": j.Spec.Exclusive, "allocation": nodes,
			},
		}
	}
	return append(r,
		"nodes", j.NodeList(),
		"cpus", number(total.CPUs), "node_count", number(j.NodeCount()),
		"billable_tres", number(total.Billing), "job_resources", resources, "gres_detail", gres,
		"tres_alloc_str", allocated.Format(slurmfmt.Units{}), "licenses_allocated", string(allocated.Licenses),
	)
}

// StepsJSON returns the JSON form of running steps.
func StepsJSON(records []view.Record, cluster string, now time.Time) []object {
	steps := make([]object, len(records))
	for i, r := range records {
		s := r.Step
		steps[i] = object{
			"id": r.Job.ID.String() + "." + s.ID.String(), "name": s.Name, "state": []string{s.State.String()},
			"array": object{"job_id": r.Job.ArrayID, "task_id": r.Job.ArrayIndex}, "cluster": cluster,
			"partition": r.Job.Spec.Partition, "user": r.Job.Spec.User, "nodes": s.Nodes,
			"number_cpus": s.CPUs, "number_tasks": s.Tasks, "start_time": slurmfmt.Timestamp(s.StartedAt),
			"time_limit": slurmfmt.Limit(s.TimeLimit), "run_time": r.Elapsed(now) / time.Second,
			"tres": object{"allocation": StepTRES(s), "per": object{"step": GresRequest(slurmfmt.StepGres(s))}},
		}
	}
	return steps
}

// StepTRES formats the resources of a step.
func StepTRES(s *core.Step) string { return slurmfmt.StepTRES(s).Format(slurmfmt.Units{}) }
