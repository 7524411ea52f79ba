package main

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

func (r *recorder) control() object {
	command := object{"jobs": r.selection(), "by": pick(r, "ann", "root")}
	switch n := r.IntN(20); {
	case n < 4:
		cancel := r.selection()
		cancel["by"] = command["by"]
		return object{"cancel_jobs": cancel}
	case n < 6:
		command["hold"] = 1 + r.IntN(2)
		return object{"hold_jobs": command}
	case n < 9:
		if r.oneIn(3) {
			command["jobs"] = object{"filter": object{"users": []string{r.user()}}}
		}
		return object{"release_jobs": command}
	case n < 11:
		return object{"requeue_jobs": r.some(command, 3, object{"hold": 1, "finished": true})}
	case n < 12:
		command["jobs"] = object{"refs": []object{{"id": r.runningJob().GetId()}}}
		return object{"suspend_jobs": command}
	case n < 13:
		suspended := slices.DeleteFunc(records(r.store.View().Allocated()), func(job *wire.Job) bool {
			return job.GetState() != wire.JobState_JOB_STATE_SUSPENDED
		})
		command["jobs"] = object{"refs": []object{{"id": r.recent(suspended).GetId()}}}
		return object{"resume_jobs": command}
	case n < 14:
		return r.closeCycle()
	}
	command["changes"] = r.changes()
	return object{"update_jobs": r.some(command, 5, object{"keeps_launch_name": true})}
}

// selection names a few jobs, or all that pass a narrow filter.
func (r *recorder) selection() object {
	if r.oneIn(6) {
		filter := object{"users": []string{r.user()}, "names": []string{r.jobName()}}
		return object{"filter": r.some(filter, 3, object{
			"states":     []string{pick(r, "JOB_STATE_PENDING", "JOB_STATE_RUNNING")},
			"partitions": []string{pick(r, "main", "low")},
			"accounts":   []string{"optics"},
		})}
	}
	var refs []object
	for len(refs) == 0 || r.oneIn(3) {
		ref := r.ref()
		if job := r.anyJob(); r.level >= componentsLevel && job.GetArrayId() == 0 && r.oneIn(15) {
			ref = object{"id": job.GetId(), "offset": r.IntN(2)}
		}
		refs = append(refs, ref)
	}
	return r.some(object{"refs": refs}, 10, object{"owner": 1000})
}

func (r *recorder) changes() object {
	switch r.IntN(8) {
	case 0:
		return object{"dependencies": object{}}
	case 1, 2, 3:
		return object{"dependencies": object{"list": r.dependencies(r.oneIn(3)), "any_of": r.oneIn(3)}}
	case 4:
		return object{"name": r.jobName()}
	}
	options := object{
		"nice": r.IntN(9), "priority": r.IntN(100), "max_at_once": r.IntN(3), "time_limit_seconds": 60 * (1 + r.IntN(60)),
		"partition": pick(r, "main", "low"), "account": pick(r, "physics", "optics"), "qos": "normal", "comment": "why",
		"begin_unix_nano": r.within(5).UnixNano(), "reservation": pick(r, "", r.reservationName()), "requeue": r.oneIn(2),
		"size": object{"cpus_per_task": 1 + r.IntN(3)},
	}
	key := pick(r, slices.Sorted(maps.Keys(options))...)
	return r.some(object{key: options[key]}, 20, options)
}

// closeCycle makes a job, or one of its elements, depend on a job that waits for it.
func (r *recorder) closeCycle() object {
	waiting := r.recent(slices.DeleteFunc(records(r.store.View().Pending()), func(job *wire.Job) bool {
		return len(job.GetSpec().GetTerms().GetDependencies()) == 0
	}))
	awaited := waiting.GetId()
	for _, dependency := range waiting.GetSpec().GetTerms().GetDependencies() {
		if id := dependency.GetOn().GetId(); id != 0 {
			awaited = id
		}
	}
	back := object{"kind": pick(r, "afterok", "afterany", "aftercorr"), "on": object{"id": waiting.GetId()}}
	return object{"update_jobs": object{
		"jobs":    object{"refs": []object{r.some(object{"id": awaited}, 4, object{"index": r.IntN(3)})}},
		"changes": object{"dependencies": object{"list": []object{back}}},
		"by":      "root",
	}}
}

func (r *recorder) forget() object {
	index := r.store.View().Index()
	return object{"forget": object{"ended_before": r.within(-20), "history_index": index - min(index, r.Uint64N(10))}}
}

// move reports, adopts or returns a job of another system, whose IDs are below firstJobID.
func (r *recorder) move() object {
	job := object{"id": 1 + r.IntN(30), "uid": 1000, "name": r.jobName(), "submitted_at": start}
	elements := indices(0, 0, 1)
	spec := r.jobSpec("ann")
	if job["id"].(int)%2 == 0 {
		elements = indices(0, 3, 1)
		job["array"], spec["array"] = true, object{"indices": elements}
	}
	switch r.IntN(5) {
	case 0, 1:
		job[pick(r, "pending", "running", "completed", "failed")] = elements
		return object{"move_jobs": r.some(object{"report": []object{job}}, 3, object{"lease_nanoseconds": int64(600e9)})}
	case 2, 3:
		job["moved"] = elements
		if r.oneIn(2) {
			spec["terms"] = object{"dependencies": []object{{"kind": "afterok", "on": object{"id": 1 + r.IntN(30)}}}}
		}
		return object{"move_jobs": object{"adopt": []object{{"job": job, "parts": []object{r.submission(spec)}}}}}
	}
	job["pending"] = elements
	return object{"move_jobs": object{"return": []object{job}}}
}
