package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// With the grants of check and blame, heal hears of a failed job before it ends. It has the job's nodes checked, and
// blames one that is at fault. Without evidence against a node, the failure is the job's.

const (
	expedite = "requeue=expedite" // the hint of --requeue=expedite

	shortRun    = 600 // seconds; a fault that returns within it is taken to be the job's
	rerunMemory = 30 * 86_400_000
)

// reruns is the state of a job that was rerun, under "rerun/JOB".
type reruns struct {
	at, count int64
	ran       int64 // seconds of the last blamed attempt
	cause     int64 // a hash of its cause
}

func (r *reruns) fields() []*int64 { return []*int64{&r.at, &r.count, &r.ran, &r.cause} }

func rerunKey(job *abi.JobInfo) string { return "rerun/" + strconv.FormatUint(job.ID, 10) }

func (h *healer) checkNodesOf(job *abi.JobInfo) {
	if job.State == "FAILED" && (!settings.onlyExpedited || slices.Contains(job.Hints, expedite)) {
		h.Do(abi.Action{Kind: abi.ActionCheck, Job: job.ID, Attempt: job.Attempt, Seconds: settings.checkSeconds})
	}
}

// decide gives the verdict on a failed job whose nodes were checked.
func (h *healer) decide(job *abi.JobInfo, faults []abi.NodeFault) {
	faults = slices.DeleteFunc(faults, func(f abi.NodeFault) bool {
		return f.Cause != abi.CauseDown && f.Cause != abi.CauseDrained && len(watched([]string{f.Cause})) == 0
	})
	if len(faults) == 0 {
		h.noteFirstFailure(job)
		return
	}
	fault := faults[0]
	if at := slices.IndexFunc(faults, func(f abi.NodeFault) bool { return failedFirst(job, f.Node) }); at >= 0 {
		fault = faults[at]
	}
	var r reruns
	h.read(rerunKey(job), r.fields()...)
	if h.isShared(job, faults, fault.Cause) || r.count >= settings.maxReruns || r.repeats(job, fault.Cause) || h.data.Free() < jobReserve {
		return
	}
	reason := describe(fault)
	h.Do(abi.Action{
		Kind: abi.ActionBlame, Job: job.ID, Attempt: job.Attempt, Nodes: []string{fault.Node}, Reason: reason,
		Cause: fault.Cause[:min(len(fault.Cause), abi.MaxCauseBytes)],
	})
	if job.NoRequeue {
		return
	}
	h.requeue(job.ID, job.Attempt, "node "+fault.Node+" has failed: "+reason)
	h.Actions[len(h.Actions)-1].WithPrevious = true
	r = reruns{at: h.now, count: r.count + 1, ran: int64(job.RunSeconds), cause: hash(fault.Cause)}
	h.write(rerunKey(job), nil, r.fields()...)
}

func failedFirst(job *abi.JobInfo, node string) bool {
	return job.FirstFailure != nil && job.FirstFailure.Node == node
}

func describe(fault abi.NodeFault) string {
	switch fault.Cause {
	case abi.CauseDown:
		return "it is down: " + fault.Reason
	case abi.CauseDrained:
		return "it has drained itself: " + fault.Reason
	}
	return "check " + fault.Cause + ": " + fault.Reason
}

// isShared reports whether faults look like an outage, in which a rerun would fail again.
func (h *healer) isShared(job *abi.JobInfo, faults []abi.NodeFault, cause string) bool {
	failing := 0
	for _, fault := range faults {
		if fault.InService { // the drain limit is reached
			return true
		}
		if fault.Cause == cause {
			failing++
		}
	}
	return failing >= max(2, (len(job.Nodes)+1)/2) || slices.Contains(strings.Fields(string(h.data.Get("outages"))), cause)
}

// repeats reports whether a job seems to cause the fault itself: it has met the same one on another node, soon or
// after about the same time.
func (r *reruns) repeats(job *abi.JobInfo, cause string) bool {
	ran := int64(job.RunSeconds)
	return r.cause == hash(cause) && (ran < shortRun || 10*max(ran-r.ran, r.ran-ran) <= r.ran)
}

// noteOutages stores the checks that have an outage, for the calls that see no nodes.
func (h *healer) noteOutages(checks []string) { h.write("outages", checks) }

// forgetReruns removes the counts of jobs whose end was missed.
func (h *healer) forgetReruns() {
	for _, key := range h.data.Keys("rerun/") {
		var at int64
		if h.read(key, &at); h.now-at >= rerunMemory {
			h.data.Delete(key)
		}
	}
}
