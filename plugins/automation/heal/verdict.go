package main

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// With the grants of check and blame, a node costs a job its attempt in one way only: heal has nodes checked for that job,
// and decide gives the verdict. Without evidence against a node, the failure is the job's.

const expedite = "requeue=expedite" // the hint of --requeue=expedite

// The tags of the checks say why they were asked for.
const (
	atEnd       = ""
	afterTask   = "task"    // a task has failed
	withWitness = "witness" // likewise, and the job's only node is broken
	forRepair   = "repair"  // a node of the running job is broken
)

// isExamined reports whether a job's end may be a node's fault. A job can hang until its time limit after a task has failed.
func isExamined(job *abi.JobInfo) bool {
	return job.EndHeld && (job.State == "FAILED" || (job.State == "TIMEOUT" && job.FirstFailure != nil))
}

func isRunning(job *abi.JobInfo) bool { return job.State == "RUNNING" || job.State == "SUSPENDED" }

func (h *healer) checkNodesOf(job *abi.JobInfo, tag string) {
	isChosen := !settings.onlyExpedited || slices.Contains(job.Hints, expedite)
	if isChosen && len(job.Nodes) > 0 && (tag == afterTask || isExamined(job)) {
		h.Do(abi.Action{Kind: abi.ActionCheck, Job: job.ID, Attempt: job.Attempt, Seconds: settings.checkSeconds, Tag: tag})
	}
}

// evict asks for a verdict on each job of a broken node. Without the grants, it only requeues them.
func (h *healer) evict(n *node) {
	for _, job := range n.Jobs[:min(len(n.Jobs), abi.MaxActions/4)] {
		if h.judges() {
			h.askForEviction(job, n)
		} else {
			h.requeue(job, 0, "node "+n.Name+" is unhealthy")
		}
	}
}

// evictionAnswer is how long the verdict of askForEviction takes at most, in milliseconds.
const evictionAnswer = 3000

func (h *healer) askForEviction(job uint64, n *node) {
	// The result has the known fault, even if the checks take longer.
	h.Do(abi.Action{Kind: abi.ActionCheck, Job: job, Nodes: []string{n.Name}, Seconds: 1, Tag: forRepair})
}

// decide gives the verdict on a job whose nodes were checked.
func (h *healer) decide(job *abi.JobInfo, faults []abi.NodeFault, tag string) {
	if !isRunning(job) && !isExamined(job) {
		return
	}
	faults = slices.DeleteFunc(faults, func(f abi.NodeFault) bool { return isCheck(f.Cause) && !isWatched(f.Cause) })
	fault, found := likeliestFault(job, faults, tag)
	if !found {
		if tag == atEnd {
			h.noteFirstFailure(job)
		}
		return
	}
	if why := h.whyNoBlame(job, faults, fault); why != "" {
		h.explain(job, why+"; on node "+fault.Node+", "+describe(fault))
		return
	}
	if tag == afterTask && isRunning(job) && len(job.Nodes) == 1 && job.HetLeader == 0 {
		h.askForWitnesses(job)
		return
	}
	h.blame(job, fault)
}

func isCheck(cause string) bool { return cause != abi.CauseDown && cause != abi.CauseDrained }

func isBroken(fault abi.NodeFault) bool {
	return isCheck(fault.Cause) && (!fault.Closed || isNamed(fault.Cause))
}

// likeliestFault returns the fault that explains a failure best: one on the node of the first failure, and a broken node
// before a closed one. For a job that runs, a broken node comes first.
func likeliestFault(job *abi.JobInfo, faults []abi.NodeFault, tag string) (best abi.NodeFault, found bool) {
	bestWeight := 0
	for _, fault := range faults {
		isFirst := job.FirstFailure != nil && job.FirstFailure.Node == fault.Node
		isWitness := tag == withWitness && !slices.Contains(job.Nodes, fault.Node)
		if isWitness || (job.State == "TIMEOUT" && !isFirst) {
			continue
		}
		weight := 1
		if isFirst {
			weight += 2
		}
		if isBroken(fault) {
			weight++
		}
		if isBroken(fault) && isRunning(job) {
			weight += 2
		}
		if weight > bestWeight {
			best, bestWeight = fault, weight
		}
	}
	return best, bestWeight > 0
}

// whyNoBlame returns why a job keeps its attempt or its own result in spite of a fault, or "".
func (h *healer) whyNoBlame(job *abi.JobInfo, faults []abi.NodeFault, fault abi.NodeFault) string {
	if isRunning(job) && !isBroken(fault) {
		return "the job runs on, since no check finds one of its nodes broken"
	}
	past := h.reruns(leaderOf(job))
	isOfAccusedArray := h.extendTrail(job, fault, past.repeats(job, fault))
	switch {
	case isRunning(job) && (job.NoRequeue || job.Interactive):
		return "the job runs on, since it cannot be requeued"
	case isOfAccusedArray:
		return verdictOnArray(job)
	case past.repeats(job, fault):
		h.noteCulprit(job, fault)
		return h.verdictOnRepetition(job)
	case h.isShared(job, faults, fault):
		return "other nodes have the same fault, as in a shared outage"
	case slices.ContainsFunc(faults, func(f abi.NodeFault) bool { return f.InService && !isBroken(f) }): // a broken one rests
		return "a faulty node stays in service, since the drain limit is reached"
	case past.count >= settings.maxReruns:
		return "the job has had its " + strconv.FormatInt(settings.maxReruns, 10) + " reruns"
	case h.data.Free() < jobReserve:
		return "the state of heal has no room to count the job's reruns"
	}
	return ""
}

func (h *healer) blame(job *abi.JobInfo, fault abi.NodeFault) {
	reason := describe(fault)
	if culprit := h.culpritOf(fault); culprit != "" {
		reason += "; job " + culprit + " has met this fault twice, and may cause it"
	}
	h.Do(abi.Action{
		Kind: abi.ActionBlame, Job: job.ID, Attempt: job.Attempt, Nodes: []string{fault.Node}, Reason: sentence(reason),
		Cause: fault.Cause[:min(len(fault.Cause), abi.MaxCauseBytes)],
	})
	if job.NoRequeue || job.Interactive {
		return
	}
	h.noteBlame(job, fault)
	h.requeue(job.ID, job.Attempt, "node "+fault.Node+" has failed: "+reason)
	h.Actions[len(h.Actions)-1].WithPrevious = true
}

// explain records a verdict that blames no node.
func (h *healer) explain(job *abi.JobInfo, verdict string) {
	if h.judges() {
		h.Do(abi.Action{Kind: abi.ActionBlame, Job: job.ID, Attempt: job.Attempt, Reason: sentence(verdict)})
	}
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
func (h *healer) isShared(job *abi.JobInfo, faults []abi.NodeFault, fault abi.NodeFault) bool {
	failing := 0
	for _, other := range faults {
		if other.Cause == fault.Cause {
			failing++
		}
	}
	outages := h.read("outages")
	isSpreading := slices.Contains(outages, fault.Cause) || slices.Contains(outages, outageOf(fault.Cause, fault.Node, fault.Reason))
	return failing >= max(2, (len(job.Nodes)+1)/2) || isSpreading
}

func outageOf(check, node, reason string) string {
	return check + "/" + strconv.FormatInt(findingOf(node, reason), 10)
}

// noteOutages stores, for the calls that see no nodes, the faults that several nodes of an outage have just begun to show.
// An older outage has drained its nodes, and says nothing about the next. A check's name stands for an unknown finding.
func (h *healer) noteOutages(nodes []*node, checks []string) {
	counts := map[string]int{}
	for _, n := range nodes {
		for _, check := range n.checks {
			if !slices.Contains(checks, check) || h.now-n.failed >= n.window() {
				continue
			}
			if _, reason, isKnown := strings.Cut(n.Reason, "check "+check+": "); isKnown {
				counts[outageOf(check, n.Name, reason)]++
			} else {
				counts[check]++
			}
		}
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return count < 2 })
	h.write("outages", slices.Sorted(maps.Keys(counts)))
}
