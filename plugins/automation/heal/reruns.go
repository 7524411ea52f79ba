package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	shortRun = 600 // seconds; a fault that returns within it is taken to be the job's

	// detection is by how many seconds an eviction can follow the fault, with the checks' default schedule.
	detection = 300

	rerunMemory   = 30 * 86_400_000
	culpritMemory = 600_000 // at least, and for as long as its job runs
)

// reruns is the state of a job whose attempts nodes have cost, under "rerun/JOB".
type reruns struct {
	at, count int64
	ran       int64 // seconds of the last such attempt
	cause     int64 // a hash of its cause

	node, finding int64 // hashes of the last node that was blamed, and of what its check has found
	earlier       int64 // a hash of the cause and the finding before those
}

func (r *reruns) fields() []*int64 {
	return []*int64{&r.at, &r.count, &r.ran, &r.cause, &r.node, &r.finding, &r.earlier}
}

// findingOf tells the faults of one check apart, by the first words of a reason that are no measurement, device or node.
// The number of an Xid is none of those.
func findingOf(node, reason string) int64 {
	const enough = 3
	var words []string
	for word := range strings.FieldsSeq(reason) {
		word = strings.TrimRight(word, ":,;")
		isCode := len(words) > 0 && strings.HasSuffix(words[len(words)-1], "Xid")
		if len(words) >= enough && !isCode {
			break
		}
		if isCode || (!strings.ContainsAny(word, "0123456789") && word != node) {
			words = append(words, word)
		}
	}
	return hash(strings.Join(words, " "))
}

// noteBlame remembers the fault for which a job is about to be rerun.
func (h *healer) noteBlame(job *abi.JobInfo, fault abi.NodeFault) {
	past := h.reruns(leaderOf(job))
	past.earlier = past.cause ^ past.finding
	past.at, past.node, past.finding = h.now, hash(fault.Node), findingOf(fault.Node, fault.Reason)
	h.write(rerunKey(leaderOf(job)), nil, past.fields()...)
}

// companionOf returns the ID of another job that has lost an attempt to the same fault of the same node, or "".
func (h *healer) companionOf(job uint64) string {
	own := h.reruns(job)
	for _, key := range h.data.Keys("rerun/") {
		var other reruns
		h.read(key, other.fields()...)
		isTogether := other.node == own.node && max(other.at-own.at, own.at-other.at) <= 1000*detection
		if key != rerunKey(job) && own.node != 0 && other.finding == own.finding && isTogether {
			return strings.TrimPrefix(key, "rerun/")
		}
	}
	return ""
}

func rerunKey(job uint64) string { return "rerun/" + strconv.FormatUint(job, 10) }

func leaderOf(job *abi.JobInfo) uint64 { return cmp.Or(job.HetLeader, job.ID) }

func (h *healer) reruns(job uint64) (r reruns) {
	h.read(rerunKey(job), r.fields()...)
	return r
}

// noteLostAttempt counts an attempt that has ended as NODE_FAIL, for whatever cause. A job that the cluster has requeued
// by itself gets the place that a blamed one has, within the same bound.
func (h *healer) noteLostAttempt(job *abi.JobInfo) {
	past := h.reruns(leaderOf(job))
	isCounted := job.Blamed || h.judges()
	if isCounted && job.ID == leaderOf(job) && h.data.Free() > jobReserve/2 {
		past.at, past.count, past.ran, past.cause = h.now, past.count+1, int64(job.RunSeconds), hash(job.Cause)
		if !job.Blamed {
			past.node, past.finding = 0, 0
		}
		h.write(rerunKey(job.ID), nil, past.fields()...)
	}
	if !job.Blamed && (!isCounted || past.count <= settings.maxReruns) {
		h.requeue(job.ID, job.Attempt, job.Message)
	}
}

// repeats reports whether a job seems to cause the fault itself: it has met the same one on another node, soon or
// after about the same time.
func (r *reruns) repeats(job *abi.JobInfo, fault abi.NodeFault) bool {
	cause, finding := hash(fault.Cause), findingOf(fault.Node, fault.Reason)
	isSame := (r.cause == cause && (r.finding == 0 || r.finding == finding)) || r.earlier == cause^finding
	ran, slack := int64(job.RunSeconds), int64(0)
	if isRunning(job) {
		slack = detection
	}
	return isSame && (ran < shortRun+slack || max(ran-r.ran, r.ran-ran) <= max(r.ran/10, slack))
}

// verdictOnRepetition is the verdict on a job whose fault repeats.
func (h *healer) verdictOnRepetition(job *abi.JobInfo) string {
	if other := h.companionOf(leaderOf(job)); other != "" {
		return "the fault has come back, and may be caused by this job or by job " + other + ", which shared its last faulty node"
	}
	name := strconv.FormatUint(job.ID, 10)
	if job.ArrayID != 0 {
		name = strconv.FormatUint(job.ArrayID, 10) + "_" + strconv.FormatUint(uint64(job.ArrayIndex), 10)
	}
	return "this job, " + name + ", has met it twice, and seems to cause the fault unless all nodes have it"
}

// noteCulprit remembers under "culprit/JOB" that a job seems to cause one fault of a node.
func (h *healer) noteCulprit(job *abi.JobInfo, fault abi.NodeFault) {
	if h.data.Free() > jobReserve {
		h.write("culprit/"+strconv.FormatUint(job.ID, 10), []string{fault.Node, fault.Cause}, &h.now)
		h.Wake(h.now)
	}
}

func (h *healer) isCulprit(job uint64) bool {
	return h.data.Get("culprit/"+strconv.FormatUint(job, 10)) != nil
}

// culpritOf returns the ID of a job that seems to cause a fault, or "".
func (h *healer) culpritOf(fault abi.NodeFault) string {
	for _, key := range h.data.Keys("culprit/") {
		if slices.Equal(h.read(key, new(int64)), []string{fault.Node, fault.Cause}) {
			return strings.TrimPrefix(key, "culprit/")
		}
	}
	return ""
}

// acquitCulprits forgets those whose fault a node no longer has, so that they are not named for a later one.
func (h *healer) acquitCulprits(info *abi.NodeInfo) {
	for _, key := range h.data.Keys("culprit/") {
		fault := h.read(key, new(int64))
		if len(fault) == 2 && fault[0] == info.Name && !slices.Contains(slices.Concat(info.Unhealthy, info.Failing), fault[1]) {
			h.data.Delete(key)
		}
	}
}

// askAboutSuspects asks for a verdict on those jobs of a broken node that have met its fault before, and reports whether there
// are any. If one of them causes it, a repair would only harm the other jobs.
func (h *healer) askAboutSuspects(n *node) (hasAsked bool) {
	for _, job := range n.Jobs[:min(len(n.Jobs), abi.MaxActions/4)] {
		cause := h.reruns(job).cause
		if h.judges() && slices.ContainsFunc(n.checks, func(check string) bool { return hash(check) == cause }) {
			h.askForEviction(job, n)
			hasAsked = true
		}
	}
	return hasAsked
}

// forgetReruns removes the counts of jobs whose end was missed, and the culprits that no longer run.
func (h *healer) forgetReruns(all []abi.NodeInfo) {
	for _, key := range h.data.Keys("rerun/") {
		var at int64
		if h.read(key, &at); h.now-at >= rerunMemory {
			h.data.Delete(key)
		}
	}
	for _, key := range h.data.Keys("culprit/") {
		var at int64
		h.read(key, &at)
		job, _ := strconv.ParseUint(strings.TrimPrefix(key, "culprit/"), 10, 64)
		runs := slices.ContainsFunc(all, func(n abi.NodeInfo) bool { return slices.Contains(n.Jobs, job) })
		if runs || h.now-at < culpritMemory {
			h.Wake(h.now + culpritMemory)
		} else {
			h.data.Delete(key)
		}
	}
}
