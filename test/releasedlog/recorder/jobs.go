package main

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

var users = []string{"ann", "bob", "eve"}

func (r *recorder) user() string { return pick(r, users...) }

func (r *recorder) jobName() string { return pick(r, "work", "work", "step", "nightly") }

func (r *recorder) submit() object {
	var jobs []object
	if r.oneIn(8) {
		jobs = r.components()
	}
	for len(jobs) == 0 || r.oneIn(3) {
		spec := r.jobSpec(r.user())
		if r.oneIn(3) {
			spec["array"] = r.array()
		}
		if r.oneIn(2) {
			r.depend(spec)
		}
		jobs = append(jobs, r.submission(spec))
	}
	return object{"submit_jobs": object{"request_key": r.key(), "jobs": jobs}}
}

func (r *recorder) submission(spec object) object {
	environment := []string{"PATH=/usr/bin", "USER=" + spec["user"].(string), pick(r, "A=1", "A=2")}
	return object{"spec": spec, "payload": object{"script": []byte("#!/bin/sh\n" + r.jobName()), "environment": environment}}
}

func (r *recorder) jobSpec(user string) object {
	nodes := pick(r, 1, 1, 1, 2)
	spec := object{
		"name": r.jobName(), "user": user, "uid": 1000 + slices.Index(users, user), "work_dir": "/tmp",
		"partition": pick(r, "main", "main", "main", "low", "high"), "account": pick(r, "physics", "optics"),
		"nodes": nodes, "tasks": nodes, "cpus_per_task": 1 + r.IntN(4), "memory_mib": 1 + r.IntN(100),
		"time_limit_seconds": 60 * (1 + r.IntN(90)), "qos": pick(r, "normal", "normal", "normal", "short"),
	}
	spec["terms"] = r.some(object{}, 30, object{
		"begin": r.within(10), "end": r.within(300), "licenses": "matlab:1", "reservation": r.reservationName(),
		"constraint": "fast", "exclude": r.node(), "partitions": spec["partition"].(string) + ",spare", "no_kill": true,
	})
	return r.some(spec, 12, object{"hold": true, pick(r, "requeue", "no_requeue"): true, "gres": "gpu:1", "nice": r.IntN(9)})
}

func (r *recorder) components() (jobs []object) {
	user, size := r.user(), 2+r.IntN(2)
	for offset := range size {
		spec := r.jobSpec(user)
		spec["terms"] = object{"het_offset": offset, "het_size": size}
		if offset == 0 && r.oneIn(3) {
			r.depend(spec)
		}
		jobs = append(jobs, r.submission(spec))
		if offset > 0 && r.level >= componentsLevel {
			jobs[offset]["payload"] = object{}
		}
	}
	return jobs
}

// componentsLevel is the first feature level with heterogeneous jobs.
const componentsLevel = 6

func indices(first, last, step int) []object {
	return []object{{"first": first, "last": last, "step": step}}
}

func (r *recorder) array() object {
	set := pick(r, indices(0, 0, 1), indices(0, 2, 1), indices(0, 3, 1), indices(0, 3, 1), indices(1, 5, 2), indices(0, 11, 1))
	return r.some(object{"indices": set}, 4, object{"max_at_once": 1 + r.IntN(2)})
}

func (r *recorder) depend(spec object) {
	terms := spec["terms"].(object)
	terms["dependencies"] = r.dependencies(spec["array"] != nil)
	r.some(terms, 3, object{"any_of": true, "end_if_invalid": true})
}

func (r *recorder) dependencies(ofArray bool) (list []object) {
	for len(list) == 0 || r.oneIn(3) {
		kind := pick(r, "after", "afterany", "afterok", "afterok", "afternotok", "aftercorr", "singleton", "singleton")
		if ofArray && r.oneIn(2) {
			kind = "aftercorr"
		}
		dependency := object{"kind": kind}
		switch kind {
		case "singleton":
		case "aftercorr":
			dependency["on"] = object{"id": r.arrayID()}
		case "after":
			dependency["on"], dependency["delay_seconds"] = r.ref(), 60*r.IntN(3)
		default:
			dependency["on"] = r.ref()
		}
		list = append(list, dependency)
	}
	return list
}

// records returns jobs as their messages, whose field names are the same in every release.
func records(jobs iter.Seq[*core.Job]) (list []*wire.Job) {
	for job := range jobs {
		list = append(list, wire.FromJob(job))
	}
	return list
}

// recent returns one of the jobs, mostly a new one, or an unknown job if there is none.
func (r *recorder) recent(jobs []*wire.Job) *wire.Job {
	if len(jobs) == 0 {
		return &wire.Job{Id: uint64(r.store.View().NextJob())}
	}
	if !r.oneIn(4) {
		jobs = jobs[max(0, len(jobs)-15):]
	}
	return pick(r, jobs...)
}

func (r *recorder) anyJob() *wire.Job {
	view := r.store.View()
	return r.recent(records(pick(r, view.Pending(), view.Pending(), view.Allocated(), view.Jobs())))
}

func (r *recorder) runningJob() *wire.Job { return r.recent(records(r.store.View().Allocated())) }

func (r *recorder) arrayID() uint64 {
	view := r.store.View()
	jobs := records(pick(r, view.Pending(), view.Pending(), view.Jobs()))
	job := r.recent(slices.DeleteFunc(jobs, func(job *wire.Job) bool { return job.GetArrayId() == 0 }))
	if job.GetArrayId() == 0 {
		return job.GetId()
	}
	return job.GetArrayId()
}

// ref names a job, a whole array, an element or a component.
func (r *recorder) ref() object {
	switch r.IntN(12) {
	case 0, 1, 2:
		return object{"id": r.arrayID(), "index": r.IntN(4)}
	case 3, 4:
		return object{"id": r.arrayID()}
	}
	return object{"id": r.anyJob().GetId()}
}
