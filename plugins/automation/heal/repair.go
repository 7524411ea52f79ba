package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The phases of a repair. Their numbers are stored.
const (
	inService = iota
	rebooting
	checking // until its health checks pass
	underTest
	keptOut
	draining // until the drain is seen to have taken effect
)

// Why a node is kept out.
const (
	forChecks = iota + 1
	forTest
	forJobs
	notRebooted
	suspected // not kept out, but tested once it is idle
	evicted   // not kept out: its jobs are evicted, and heal may not reboot it
	asked     // not kept out: the jobs that may cause its fault have had their verdict
)

// Whether a node's failure is its own. A shared one does not count against it.
const (
	alone    = iota
	together // with other nodes, or in an outage that is over
	inOutage
)

const repairing = "being repaired: "

// repair is the state of one node. Version 0.1.0 knows only "node/NAME", and must be able to read it after a rollback.
type repair struct {
	// Under "node/NAME".
	phase, since         int64
	reboots, firstReboot int64 // of the finished repairs in the current window

	// Under "fault/NAME".
	failed   int64 // when its present failure was first seen
	due      int64 // no repair begins earlier
	shared   int64
	agent    int64 // a hash of the agent that a reboot must replace
	rebooted int64 // 1 if that has happened
	cause    int64 // of keptOut
}

func (h *healer) load(node string) (r repair) {
	h.read("node/"+node, &r.phase, &r.since, &r.reboots, &r.firstReboot)
	h.read("fault/"+node, &r.failed, &r.due, &r.shared, &r.agent, &r.rebooted, &r.cause)
	if r.failed == 0 && r.phase == keptOut { // so that it is no new failure
		r.failed = 1
	}
	if r.failed == 0 && r.phase >= rebooting && r.phase <= underTest { // by 0.1.0, which counts a reboot when it orders it
		r.failed, r.reboots = 1, max(0, r.reboots-1)
		if r.phase == checking { // it may have taken a failed reboot for done
			r.phase = rebooting
		}
	}
	return r
}

func (h *healer) store(node string, r repair) {
	if h.now-r.firstReboot >= settings.memory {
		r.reboots, r.firstReboot = 0, 0
	}
	h.write("node/"+node, nil, &r.phase, &r.since, &r.reboots, &r.firstReboot)
	h.write("fault/"+node, nil, &r.failed, &r.due, &r.shared, &r.agent, &r.rebooted, &r.cause)
}

func (r *repair) enter(phase, now int64) { r.phase, r.since = phase, now }

// close ends a repair, and keeps only the count of reboots.
func (r *repair) close() { *r = repair{reboots: r.reboots, firstReboot: r.firstReboot} }

// noteNode handles an event of a node. What to do about it depends on the other nodes, which only a timer call shows.
func (h *healer) noteNode(info *abi.NodeInfo) {
	h.acquitCulprits(info)
	n := h.nodeOf(info)
	if n.failed != 0 || n.phase != inService || n.unhealthy || n.DrainedBy == self {
		h.Wake(h.now)
	}
	if n.repair != (repair{}) {
		h.observe(n)
		h.store(n.Name, n.repair)
	}
}

// observe notes what others have done to a node.
func (h *healer) observe(n *node) {
	switch {
	case n.phase != inService && n.DrainedBy != self && !h.changed(n.Name):
		// An operator has taken over, or the drain was refused. The checks need time to see what the operator has done.
		if n.phase == keptOut {
			n.reboots = 0
		}
		n.close()
		if len(n.checks) > 0 {
			n.failed, n.due = h.now, h.now+n.grace()
		}
	case n.phase == inService && len(n.checks) == 0:
		n.close()
	case n.phase == rebooting && (n.RebootDue || n.Power == abi.Rebooting):
		n.agent = hash(n.Agent) // it may have restarted while the jobs were ending
	}
}

// changed reports whether this call has acted on a node.
func (h *healer) changed(node string) bool {
	return slices.ContainsFunc(h.Actions, func(a abi.Action) bool { return changesNodes(a) && a.Nodes[0] == node })
}

// advance takes the next step of a repair that has begun.
func (h *healer) advance(n *node) {
	switch {
	case n.Cloud && n.Power == abi.PoweredDown:
		n.repair = repair{}
		h.onNode(abi.ActionResume, n.Name, "its machine no longer exists")
	case n.Power != "" || n.PowerRequest == abi.PowerDown:
	case n.phase == draining && (n.paused || !n.unhealthy):
		n.phase, n.since = inService, 0
		h.onNode(abi.ActionResume, n.Name, "its repair is called off")
	case n.phase == draining:
		h.reboot(n)
	case n.phase == rebooting && !n.RebootDue && !n.Down:
		h.confirmReboot(n)
	case n.phase == rebooting: // no event follows if an operator cancels the reboot
		h.Wake(h.now + settings.testTime)
	case n.phase == checking:
		h.check(n)
	case n.phase == keptOut && n.cause == forChecks && n.shared != alone,
		n.phase == keptOut && n.cause == forTest && n.paused && h.now-n.since < n.window():
		n.enter(checking, h.now)
		h.onNode(abi.ActionDrain, n.Name, repairing+"other nodes have failed too")
	}
}

// reboot moves the jobs off a drained node, and reboots it unless that was tried too often.
func (h *healer) reboot(n *node) {
	h.evict(n)
	reason := cmp.Or(strings.TrimPrefix(n.Reason, repairing), "it is unhealthy")
	switch {
	case !h.may(abi.ActionReboot): // the grant was withdrawn during the repair
		h.keepOut(n.Name, &n.repair, forChecks, reason)
	case n.reboots < settings.maxReboots:
		n.enter(rebooting, h.now)
		if n.agent = hash(n.Agent); !n.RebootDue { // an operator's order stays as it is
			h.onNode(abi.ActionReboot, n.Name, reason)
		}
	case n.shared != alone:
		n.enter(checking, h.now)
		h.Wake(h.now)
	case n.reboots > 0:
		h.keepOut(n.Name, &n.repair, forChecks, "failed again after a reboot: "+reason)
	default:
		h.keepOut(n.Name, &n.repair, forChecks, "unhealthy, and max_reboots is 0: "+reason)
	}
}

// confirmReboot is called when a node no longer waits for its reboot. Only a new agent shows that there was one.
func (h *healer) confirmReboot(n *node) {
	ownReason := strings.HasPrefix(n.Reason, repairing)
	switch {
	case n.agent != 0 && n.agent != hash(n.Agent), n.agent == 0 && ownReason: // 0.1.0 has not noted the agent
		n.enter(checking, h.now)
		n.rebooted = 1
		h.check(n)
	case ownReason:
		h.keepOut(n.Name, &n.repair, notRebooted, "its reboot was cancelled: "+strings.TrimPrefix(n.Reason, repairing))
	default: // the reason says why the reboot failed
		n.enter(keptOut, h.now)
		n.cause = notRebooted
	}
}

// check waits until a node is healthy.
func (h *healer) check(n *node) {
	healthy := len(n.checks) == 0 && !n.Down
	switch {
	case healthy && n.cause == suspected && len(n.Jobs) > 0:
		n.since = h.now
		h.Wake(h.now + idlePoll)
	case healthy && settings.test != "":
		n.enter(underTest, h.now)
		h.Do(abi.Action{Kind: abi.ActionRun, Command: settings.test, OnNode: true, Nodes: []string{n.Name}, Tag: "test"})
	case healthy && n.rebooted != 0:
		h.resume(n.Name, &n.repair, "it is healthy after its reboot")
	case healthy:
		h.resume(n.Name, &n.repair, "it is healthy again")
	case n.paused:
		n.since = h.now
	case n.shared == alone && h.after(n.deadline()):
		h.keepOut(n.Name, &n.repair, forChecks, "still unhealthy after a reboot")
	case !n.unhealthy && !n.Down: // no event follows if the next run passes
		h.Wake(h.now + n.span())
	}
}

// tested ends a repair with the result of its test.
func (h *healer) tested(node, failure string) {
	r := h.load(node)
	switch {
	case r.phase != underTest:
		return
	case failure == "":
		h.resume(node, &r, "it has passed its test")
	default:
		h.keepOut(node, &r, forTest, "failed its test: "+failure)
	}
	h.store(node, r)
}

func (h *healer) resume(node string, r *repair, reason string) {
	if r.rebooted != 0 && r.shared == alone {
		if r.reboots == 0 {
			r.firstReboot = h.now
		}
		r.reboots++
	}
	r.close()
	h.onNode(abi.ActionResume, node, reason)
}

func (h *healer) keepOut(node string, r *repair, cause int64, reason string) {
	r.enter(keptOut, h.now)
	r.cause = cause
	h.onNode(abi.ActionDrain, node, reason)
}
