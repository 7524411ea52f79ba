package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The elements of an array run one script. If they meet the same fault on one node after another, the array counts as a
// job that trips a check. A large array meets real faults too, so that needs proof: an element has met the fault again in
// its rerun. Without reruns, elements must have met it on fresh nodes, while none has succeeded.

// chanceNodes is how many nodes one element can cost.
const chanceNodes = 2

// The degrees of proof. An element that succeeds refutes a sequence, but not a repetition: a bug can depend on the input.
const (
	bySequence = iota + 1
	byRepetition
)

// trail lists the nodes on which the elements of an array have met one fault, under "array/ID".
type trail struct {
	reruns // of the last element; its count is one of the degrees of proof
	check  string
	nodes  []string
}

func trailKey(job *abi.JobInfo) string { return "array/" + strconv.FormatUint(job.ArrayID, 10) }

func (h *healer) trail(key string) (t trail) {
	if words := h.read(key, t.fields()...); len(words) > 0 {
		t.check, t.nodes = words[0], words[1:]
	}
	return t
}

func (t *trail) accuses() bool { return t.count > 0 && len(t.nodes) > chanceNodes }

// end returns until when a further fault extends the trail.
func (t *trail) end() int64 { return t.at + 1000*max(shortRun, 2*t.ran) }

// extendTrail notes the fault that an element has met, and reports whether its array seems to cause it.
func (h *healer) extendTrail(job *abi.JobInfo, fault abi.NodeFault, hasMetItBefore bool) (isAccused bool) {
	if job.ArrayID == 0 || !isCheck(fault.Cause) || h.data.Free() < jobReserve {
		return false
	}
	t := h.trail(trailKey(job))
	isReleased := t.accuses() && h.may(abi.ActionHold) && job.Start > t.at // an operator has overruled the hold
	wasAccused := t.accuses() && !isReleased
	continues := t.repeats(job, fault) && h.now < t.end() && !isReleased
	if !continues && wasAccused {
		return false
	}
	if !continues {
		t = trail{check: fault.Cause}
	}
	isFreshNode := !slices.Contains(t.nodes, fault.Node)
	if hasMetItBefore {
		t.count = byRepetition
	} else if job.NoRequeue && continues && isFreshNode && job.Start >= t.at {
		t.count = max(t.count, bySequence)
	}
	t.at, t.ran = h.now, int64(job.RunSeconds)
	t.cause, t.finding = hash(fault.Cause), findingOf(fault.Node, fault.Reason)
	if isFreshNode && len(t.nodes) < enough {
		t.nodes = append(t.nodes, fault.Node)
	}
	h.write(trailKey(job), append([]string{t.check}, t.nodes...), t.fields()...)
	h.Wake(h.now)
	if t.accuses() && !wasAccused && h.may(abi.ActionHold) {
		h.Do(abi.Action{Kind: abi.ActionHold, Job: job.ArrayID, Reason: sentence(verdictOnArray(job) + ": " + describe(fault))})
	}
	return t.accuses()
}

// acquitArray forgets the faults of an array of which an element has succeeded, unless there is proof.
func (h *healer) acquitArray(job *abi.JobInfo) {
	if t := h.trail(trailKey(job)); !t.accuses() && t.count < byRepetition && job.Start >= t.at {
		h.data.Delete(trailKey(job))
	}
}

func verdictOnArray(job *abi.JobInfo) string {
	return "elements of array " + strconv.FormatUint(job.ArrayID, 10) +
		" have met this fault on several nodes, and seem to cause it unless all nodes have it"
}

// followTrails sets the array of each node that still has a fault which an array seems to cause. It forgets the trails
// that have ended, so that their nodes are repaired.
func (h *healer) followTrails(nodes []*node) {
	for _, key := range h.data.Keys("array/") {
		t := h.trail(key)
		if h.after(t.end()) {
			h.data.Delete(key)
			continue
		}
		for _, n := range nodes {
			hasFault := slices.Contains(n.Unhealthy, t.check) || slices.Contains(n.Failing, t.check)
			if t.accuses() && hasFault && slices.Contains(t.nodes, n.Name) {
				n.array = strings.TrimPrefix(key, "array/")
			}
		}
	}
}
