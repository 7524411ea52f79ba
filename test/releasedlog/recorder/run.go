package main

import (
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

// plan tries to start jobs whether or not they are eligible, so that the outcome shows which ones are.
func (r *recorder) plan() object {
	pending := records(r.store.View().Pending())
	var starts []object
	for range 1 + r.IntN(6) {
		job := r.recent(pending)
		offset, size := componentOf(job)
		for id := job.GetId() - offset; id < job.GetId()-offset+size; id++ {
			if at := slices.IndexFunc(pending, func(other *wire.Job) bool { return other.GetId() == id }); at >= 0 {
				starts = append(starts, r.start(pending[at]))
			}
		}
	}
	urgent, victim := r.recent(pending), r.runningJob()
	preempting := r.start(urgent)
	for i, placement := range victim.GetPlacements() {
		if nodes := preempting["nodes"].([]string); i < len(nodes) {
			nodes[i] = placement.GetNode()
		}
	}
	plan := object{"policy": "random@1", "cycle": r.IntN(1000), "starts": starts}
	return object{"apply_plan": r.some(plan, 5, object{
		"waits":    []object{{"job": r.recent(pending).GetId(), "reason": pick(r, "Priority", "Resources")}},
		"accruals": []object{{"job": r.recent(pending).GetId(), "stops": r.oneIn(2)}},
		"expired":  []uint64{r.recent(pending).GetId()},
		"preempts": []object{{"start": preempting, "victims": []uint64{victim.GetId()}}},
		"promises": []object{{"job": r.recent(pending).GetId(), "at": r.within(60), "nodes": r.node()}},
	})}
}

func (r *recorder) start(job *wire.Job) object {
	var nodes []string
	for _, i := range r.Perm(len(nodeNames))[:job.GetSpec().GetNodes()] {
		nodes = append(nodes, nodeNames[i])
	}
	return object{"job": job.GetId(), "nodes": nodes}
}

// componentOf returns a job's position in its heterogeneous job, and the number of components.
func componentOf(job *wire.Job) (offset, size uint64) {
	terms, ok := any(job.GetSpec().GetTerms()).(interface {
		GetHetOffset() uint32
		GetHetSize() uint32
	})
	if !ok {
		return 0, 1
	}
	return uint64(terms.GetHetOffset()), uint64(max(1, terms.GetHetSize()))
}

func (r *recorder) report() object {
	var reports []object
	for range 1 + r.IntN(3) {
		job := r.runningJob()
		if r.oneIn(15) { // a late result
			job = r.anyJob()
		}
		report := object{"job": job.GetId(), "attempt": job.GetAttempt(), "state": "JOB_STATE_COMPLETED"}
		if r.oneIn(3) {
			report["state"] = "JOB_STATE_" + pick(r, "FAILED", "FAILED", "TIMEOUT", "CANCELLED", "NODE_FAIL", "OUT_OF_MEMORY")
			report["exit_code"] = r.IntN(3)
		}
		reports = append(reports, r.some(report, 15, object{
			"completing": true, "usage": object{"cpu_milliseconds": r.IntN(9000)}, "ended_at": r.within(-2),
			"unstarted": true,
		}))
	}
	return object{"report_jobs": object{"reports": reports}}
}

// recordCommand drafts one of the commands that store measurements and progress.
func (r *recorder) recordCommand() object {
	job, node := r.runningJob(), r.node()
	for _, placement := range job.GetPlacements() {
		node = placement.GetNode()
	}
	usage := object{"job": job.GetId(), "attempt": job.GetAttempt(), "node": node, "usage": object{"max_rss": r.IntN(9000)}}
	step := object{
		"job": job.GetId(), "attempt": job.GetAttempt(), "step": r.IntN(3), "name": "a.out", "state": "JOB_STATE_COMPLETED",
		"nodes": node, "node_count": 1, "tasks": 1, "started_at": r.within(-1), "ended_at": r.within(0),
	}
	failure := object{"job": job.GetId(), "attempt": job.GetAttempt(), "failure": object{"first": object{"node": node, "exit_code": 1}}}
	backup := r.some(object{"host": "c1", "interval_nanoseconds": int64(3600e9), "records": r.IntN(900)}, 3, object{"failure": "full"})
	bill := object{"account": "physics", "user": r.user(), "seconds": r.IntN(9000)}
	settings := field(r.ask("SharedSettings"), "Version")
	return pick(r,
		object{"report_usage": object{pick(r, "nodes", "cleared"): []object{usage}}},
		object{"record_steps": object{"steps": []object{step}}},
		object{"report_failures": object{"attempts": []object{failure}}},
		object{"record_backup": backup},
		object{"record_mail": object{"index": r.store.View().Index(), "until": r.now}},
		object{"record_events": object{"events": []object{{"user": r.user(), "call": "Service.Call", "denied": true}}}},
		object{"announce_member": object{"member": object{"server_id": pick(r, "c1#1", "c2#1"), "api_address": r.key()}}},
		object{"import_usage": object{"bills": []object{bill}}},
		object{"reset_usage": object{"account": pick(r, "physics", "optics")}},
		object{"publish_settings": object{"seen": settings, "id": r.key(), "text": "# " + r.key(), "rollback": r.oneIn(4), "by": "root"}},
		object{"recover_jobs": object{}},
	)
}
