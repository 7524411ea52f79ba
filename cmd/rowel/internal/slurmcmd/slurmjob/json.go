package slurmjob

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type object = slurmfmt.Object

// absentFields lists the JSON fields for concepts that Rowel does not have, with their empty values.
func absentFields() object {
	fields := object{
		"power": object{"flags": []string{}}, "profile": []string{"NOT_SET"}, "reboot": false, "thread_spec": 32766,
		"tasks_per_core": slurmfmt.Infinite(),
	}
	for _, group := range []struct {
		empty any
		names string
	}{
		{"", `batch_features burst_buffer burst_buffer_state cluster_features container container_id cron
			extra failed_node federation_origin federation_siblings_active federation_siblings_viable
			mcs_label network resv_ports selinux_context system_comment tres_bind tres_freq tres_per_socket`},
		{0, "association_id core_spec sockets_per_board"},
		{[]string{}, "flags job_size_str priority_by_partition"},
		{slurmfmt.Unset(), "cpu_frequency_minimum cpu_frequency_maximum cpu_frequency_governor"},
		{slurmfmt.Number(0), `delay_boot max_cpus preemptable_time resize_time
			tasks_per_board tasks_per_tres`},
	} {
		for name := range strings.FieldsSeq(group.names) {
			fields[name] = group.empty
		}
	}
	return fields
}

// WriteDocument prints jobs as squeue --json and scontrol --json show job do.
func WriteDocument(c *cli.Context, from *client.Client, cluster string, jobs []*Job, now time.Time) error {
	list, err := JSON(c.Context, from, jobs)
	if err != nil {
		return err
	}
	return slurmcli.WriteDocument(c, cluster, object{
		"jobs": slices.AppendSeq([]object{}, list), "last_update": slurmfmt.Timestamp(now), "last_backfill": slurmfmt.Number(0),
	})
}

// JSON loads the jobs' further data, and returns their JSON forms. These are large, so each is built on demand.
func JSON(ctx context.Context, from *client.Client, jobs []*Job) (iter.Seq[object], error) {
	return func(yield func(object) bool) {
		absent := absentFields()
		for _, j := range jobs {
			job := j.identityJSON()
			for _, part := range []object{absent, j.stateJSON(), j.requestJSON(), j.allocationJSON()} {
				maps.Copy(job, part)
			}
			if !yield(job) {
				return
			}
		}
	}, cmp.Or(LoadExpected(ctx, from, jobs), LoadNodeCounts(ctx, from, jobs), LoadDerived(ctx, from, jobs))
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

// tresJSON respells "gres:gpu:2" as data parser v0.0.42 has it: "gres/gpu:2".
func tresJSON(list string) string { return strings.ReplaceAll(","+list, ",gres:", ",gres/")[1:] }

func (j *Job) identityJSON() object {
	s, on := j.Spec, j.Spec.On()
	index, pending := slurmfmt.Unset(), ""
	if j.ArrayMaster() {
		pending = j.ArrayTask()
	} else if j.ArrayID != 0 {
		index = slurmfmt.Number(j.ArrayIndex)
	}
	return object{
		"job_id": j.ID, "name": s.Name, "cluster": j.Cluster, "comment": s.Comment, "admin_comment": s.On().AdminComment,
		"array_job_id": slurmfmt.Number(j.ArrayID), "array_task_id": index, "array_task_string": pending,
		"array_max_tasks": slurmfmt.Number(j.Throttle()),
		"het_job_id":      slurmfmt.Number(j.HetLeader()), "het_job_offset": slurmfmt.Number(on.HetOffset),
		"het_job_id_set": view.HetIDSet(j.Job),
		"user_id":        s.UID, "user_name": s.User, "group_id": s.GID, "group_name": slurmfmt.GroupName(s.GID),
		"account": s.Account, "qos": s.QOS, "partition": j.Partitions(), "wckey": on.WCKey, "resv_name": on.Reservation,
		"batch_flag": j.Batch(), "command": s.From().Command, "allocating_node": s.From().Host,
		"current_working_directory": s.WorkDir, "standard_input": j.File(j.Input(), true),
		"standard_output": j.File(s.Output, true), "standard_error": j.File(view.ErrorFile(s), true),
		"mail_type": mailJSON(on.MailOn), "mail_user": cmp.Or(on.MailTo, s.User),
	}
}

func (j *Job) stateJSON() object {
	at := slurmfmt.Timestamp
	return object{
		"job_state": []string{j.State.String()}, "state_reason": j.Reason.String(), "state_description": j.Message,
		"hold": j.Held != core.NotHeld, "priority": slurmfmt.Number(j.SlurmPriority()), "nice": j.Spec.Nice,
		"dependency": j.Dependency(), "requeue": j.Requeueable(), "restart_cnt": j.Restarts(),
		"exit_code":         slurmfmt.ExitCode(j.State, j.ExitCode, j.Signal),
		"derived_exit_code": slurmfmt.ExitCode(core.JobCompleted, j.Derived.Code, j.Derived.Signal),
		"submit_time":       at(j.SubmittedAt), "eligible_time": at(j.Eligible()), "accrue_time": at(j.AccrueTime()),
		"start_time": at(j.Start()), "end_time": at(j.End()), "deadline": at(j.Spec.On().End),
		"last_sched_evaluation": at(cmp.Or(j.StartedAt, j.SubmittedAt)), "preempt_time": at(j.Preempted()),
		"suspend_time": at(j.Paused().Since), "pre_sus_time": slurmfmt.Number(j.BeforeSuspension() / time.Second),
	}
}

func (j *Job) requestJSON() object {
	s, on := j.Spec, j.Spec.On()
	number := slurmfmt.Number[uint32]
	optional := func(n uint32) any { return slurmfmt.NumberOr(n, slurmfmt.Unset()) }
	perNode := slurmfmt.Number(s.MemoryMiB)
	if s.MemPerCPU > 0 {
		perNode = slurmfmt.Unset()
	}
	shared := map[string][]string{"OK": {}, "NO": {"none"}, "USER": {"user"}, "YES": {"oversubscribe"}}[j.OverSubscribe()]
	return object{
		"time_limit": slurmfmt.Limit(s.TimeLimit), "time_minimum": slurmfmt.Number(on.MinTime / time.Minute),
		"tasks": number(s.Tasks), "cpus_per_task": number(s.CPUsPerTask), "tasks_per_node": number(on.TasksPerNode),
		"max_nodes": number(s.MaxNodes), "minimum_cpus_per_node": number(j.MinCPUs()),
		"memory_per_node": perNode, "memory_per_cpu": slurmfmt.NumberOr(s.MemPerCPU, slurmfmt.Unset()),
		"minimum_tmp_disk_per_node": slurmfmt.Number(on.TmpMiB),
		"sockets_per_node":          optional(on.Layout.Sockets), "cores_per_socket": optional(on.Layout.CoresPerSocket),
		"threads_per_core": optional(on.Layout.ThreadsPerCore),
		"tasks_per_socket": slurmfmt.NumberOr(on.Layout.TasksPerSocket, slurmfmt.Infinite()),
		"features":         on.Constraint, "prefer": on.Prefer, "required_nodes": on.NodeList, "excluded_nodes": on.Exclude,
		"contiguous": on.Contiguous, "shared": shared, "licenses": string(on.Licenses),
		"required_switches": j.Hint(core.HintSwitches), "maximum_switch_wait_time": j.Hint(core.HintSwitchesWait),
		"tres_per_node": tresJSON(GresRequest(s.Gres)), "tres_per_job": tresJSON(GresRequest(on.GresPerJob)),
		"tres_per_task": tresJSON(GresRequest(on.GresPerTask)), "cpus_per_tres": tresJSON(PerGPU(on.CPUsPerGPU)),
		"memory_per_tres": tresJSON(PerGPU(on.MemPerGPU)), "tres_req_str": slurmfmt.Requested(j.Job).Format(slurmfmt.Units{}),
	}
}

func (j *Job) allocationJSON() object {
	total := j.TRES()
	var resources any // null without an allocation
	gres, nodes := []string{}, make([]object, len(j.Placements))
	for i, p := range j.Placements {
		nodes[i] = object{
			"index": i, "name": p.Node, "cpus": object{"count": p.CPUs, "used": 0},
			"memory": object{"allocated": p.MemoryMiB, "used": 0}, "sockets": []object{},
		}
		if p.Gres != "" {
			gres = append(gres, string(p.Gres))
		}
	}
	if len(nodes) > 0 {
		resources = object{
			"select_type": []string{"CPU"}, "cpus": total.CPUs,
			"threads_per_core": slurmfmt.NumberOr(j.Spec.On().Layout.ThreadsPerCore, slurmfmt.Unset()),
			"nodes": object{
				"count": len(nodes), "select_type": []string{"ONE_ROW"}, "list": j.NodeList(),
				"whole": j.Spec.Exclusive, "allocation": nodes,
			},
		}
	}
	return object{
		"nodes": j.NodeList(), "batch_host": j.BatchHost(), "scheduled_nodes": core.FoldHosts(j.Expected.Nodes),
		"cpus": slurmfmt.Number(total.CPUs), "node_count": slurmfmt.Number(j.NodeCount()),
		"billable_tres": slurmfmt.Number(total.Billing), "job_resources": resources, "gres_detail": gres,
		"tres_alloc_str": slurmfmt.Allocated(j.Job).Format(slurmfmt.Units{}),
	}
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
			"tres": object{"allocation": StepTRES(s), "per": object{"step": tresJSON(GresRequest(slurmfmt.StepGres(s)))}},
		}
	}
	return steps
}

// StepTRES formats the resources of a step.
func StepTRES(s *core.Step) string {
	t := slurmfmt.TRES{CPUs: uint64(s.CPUs), MemoryMiB: s.MemoryMiB, Nodes: uint64(s.NodeCount)}
	t.Gres = slurmfmt.StepGres(s)
	return t.Format(slurmfmt.Units{})
}
