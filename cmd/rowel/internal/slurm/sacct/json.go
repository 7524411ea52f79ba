package sacct

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

type object = slurmfmt.Object

// jobsJSON returns the jobs of records, each with its steps among them.
func jobsJSON(records []view.Record, o *acctfields.Options) iter.Seq[object] {
	return func(yield func(object) bool) {
		steps := []object{}
		for i, r := range records {
			if r.Step != nil {
				steps = append(steps, stepJSON(r, o))
			}
			if i+1 < len(records) && records[i+1].Job == r.Job {
				continue
			}
			job := jobJSON(r.Job, o)
			if job["steps"], steps = steps, []object{}; !yield(job) {
				return
			}
		}
	}
}

func jobJSON(j *core.Job, o *acctfields.Options) object {
	s, on := j.Spec, j.Spec.On()
	times := timesJSON(view.Record{Job: j}, o)
	maps.Copy(times, object{
		"submission": unixTime(j.SubmittedAt), "eligible": unixTime(o.Eligible(j)),
		"start": unixTime(j.StartedAt), "end": unixTime(j.EndedAt), "limit": slurmfmt.Limit(s.TimeLimit),
		"planned": slurmfmt.Number(o.Planned(j) / time.Second), "suspended": o.Suspended(j) / time.Second,
	})
	flags := []string{}
	if acctfields.Flags(j) != "" {
		flags = append(flags, "STARTED_ON_SCHEDULE")
	}
	exit, derived := slurmjob.Of(j).Exit(), o.DerivedExit(j)
	requested := slurmfmt.Requested(j)
	job := object{
		"job_id": j.ID, "name": s.Name, "user": s.User, "group": slurmfmt.GroupName(s.GID), "cluster": o.Cluster,
		"account": s.Account, "partition": s.Partition, "qos": s.QOS, "qosreq": s.QOS, "array": arrayJSON(j),
		"association": object{"account": s.Account, "cluster": o.Cluster, "partition": "", "user": s.User, "id": 0},
		"comment":     object{"administrator": s.On().AdminComment, "job": s.Comment, "system": ""},
		"state":       object{"current": []string{j.State.String()}, "reason": j.Reason.String()},
		"required": object{
			"CPUs":            requested.CPUs,
			"memory_per_cpu":  slurmfmt.NumberOr(s.MemPerCPU, slurmfmt.Unset()),
			"memory_per_node": slurmfmt.NumberOr(s.MemoryMiB, slurmfmt.Unset()),
		},
		"tres":             object{"allocated": slurmfmt.Allocated(j).JSON(), "requested": requested.JSON()},
		"allocation_nodes": len(j.Placements), "nodes": acctfields.NodeList(j), "constraints": on.Constraint,
		"licenses": on.Licenses, "priority": slurmfmt.Number(j.Priority), "hold": j.Held != core.NotHeld,
		"exit_code":         slurmfmt.ExitCode(j.State, exit.Code, exit.Signal),
		"derived_exit_code": slurmfmt.ExitCode(core.JobCompleted, derived.Code, derived.Signal),
		"kill_request_user": j.CancelledBy, "restart_cnt": slurmjob.Of(j).Restarts(), "flags": flags, "time": times,
		"reservation": object{"id": 0, "name": on.Reservation}, "wckey": object{"wckey": on.WCKey, "flags": []string{}},
		"submit_line": slurmjob.Of(j).SubmitLine(), "failed_node": j.Failed().Node,
		"het": hetJSON(j), "working_directory": s.WorkDir, "segment_size": slurmjob.Of(j).Hint(core.HintSegment),
		"exclusive": slurmfmt.Exclusive(s.Exclusive, on.ExclusiveUser, on.ExclusiveTopology), "oversubscribe": slurmfmt.YesNo(on.Oversubscribe),
	}
	for key, file := range map[string]string{"stdin": on.Input, "stdout": s.Output, "stderr": s.Error} {
		job[key], job[key+"_expanded"] = file, slurmjob.Of(j).File(file, true)
	}
	return job
}

func hetJSON(j *core.Job) object {
	if j.HetLeader() == 0 {
		return object{"job_id": 0, "job_offset": slurmfmt.Unset()}
	}
	return object{"job_id": j.HetLeader(), "job_offset": slurmfmt.Number(j.Spec.On().HetOffset)}
}

func arrayJSON(j *core.Job) object {
	index, pending := slurmfmt.Unset(), ""
	if j.ArrayMaster() {
		pending = j.ArrayPending.String()
	} else if j.ArrayID != 0 {
		index = slurmfmt.Number(j.ArrayIndex)
	}
	return object{
		"job_id": j.ArrayID, "task_id": index, "task": pending,
		"limits": object{"max": object{"running": object{"tasks": slurmjob.Of(j).Throttle()}}},
	}
}

func stepJSON(r view.Record, o *acctfields.Options) object {
	s := r.Step
	times := timesJSON(r, o)
	times["start"], times["end"] = slurmfmt.Timestamp(s.StartedAt), slurmfmt.Timestamp(s.EndedAt)
	times["limit"] = slurmfmt.Limit(s.TimeLimit)
	nodes, _ := core.ExpandHosts(s.Nodes) // the list is empty if the record has none
	exit := slurmjob.StepExit(s)
	return object{
		"step":  object{"id": r.Job.ID.String() + "." + s.ID.String(), "name": s.Name},
		"state": []string{s.State.String()}, "exit_code": slurmfmt.ExitCode(s.State, exit.Code, exit.Signal), "time": times,
		"nodes": object{"count": s.NodeCount, "range": s.Nodes, "list": append([]string{}, nodes...)},
		"tasks": object{"count": s.Tasks}, "task": object{"distribution": "Unknown"}, "pid": "", "kill_request_user": "",
		"CPU": object{
			"requested_frequency": object{"min": slurmfmt.Unset(), "max": slurmfmt.Unset()}, "governor": "0",
		},
		"statistics": object{"CPU": object{"actual_frequency": 0}, "energy": object{"consumed": slurmfmt.NumberOr(s.Usage.Energy.Total, slurmfmt.Unset())}},
		"tres": object{
			"allocated": slurmfmt.StepTRES(s).JSON(), "requested": usageJSON(s.Usage, "In"),
			"consumed": usageJSON(s.Usage, "Out"),
		},
	}
}

// usageJSON returns the fields TRESUsageIn or TRESUsageOut, which Slurm's JSON calls "requested" and "consumed".
func usageJSON(u core.StepUsage, direction string) object {
	measures := acctfields.Measures(u, direction)
	slices.SortFunc(measures, func(a, b acctfields.Measure) int { return a.ID - b.ID })
	peaks, means, totals := []object{}, []object{}, []object{}
	for _, m := range measures {
		kind, name, _ := strings.Cut(m.Name, "/")
		item := func(count uint64) object { return object{"type": kind, "name": name, "id": m.ID, "count": count} }
		means, totals = append(means, item(m.Total/uint64(u.Tasks))), append(totals, item(m.Total))
		if peak := item(m.Max); m.Name != "cpu" {
			peak["task"], peak["node"] = m.MaxTask, m.MaxNode
			peaks = append(peaks, peak)
		}
	}
	return object{"min": []object{}, "max": peaks, "average": means, "total": totals}
}

func timesJSON(r view.Record, o *acctfields.Options) object {
	split := func(d time.Duration) object {
		return object{"seconds": d / time.Second, "microseconds": (d % time.Second).Microseconds()}
	}
	u := acctfields.Usage(r)
	return object{
		"elapsed": r.Elapsed(o.Now) / time.Second,
		"user":    split(u.UserTime), "system": split(u.SystemTime), "total": split(u.CPUTime()),
	}
}

func unixTime(t time.Time) any { return slurmfmt.Timestamp(t).Number }
