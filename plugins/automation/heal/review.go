package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// node is a node with its repair.
type node struct {
	*abi.NodeInfo
	repair
	checks    []string // the watched ones that find it broken
	unhealthy bool     // one of them keeps it out of service
	confirmed bool     // and the last run of one has failed, as far as that is known
	paused    bool     // one of them has an outage
	array     string   // that seems to cause its fault, so it is not repaired; empty: none
}

// isNamed reports whether the configuration names a check. Such a check's failure always counts as a broken node.
func isNamed(check string) bool { return slices.Contains(settings.checks, check) }

func isWatched(check string) bool { return len(settings.checks) == 0 || isNamed(check) }

// breaking returns those of a node's checks that call for a repair.
func breaking(info *abi.NodeInfo, checks []string) []string {
	return slices.DeleteFunc(slices.Clone(checks), func(check string) bool {
		return !isWatched(check) || (slices.Contains(info.Closed, check) && !isNamed(check))
	})
}

func (h *healer) nodeOf(info *abi.NodeInfo) *node {
	n := &node{NodeInfo: info, repair: h.load(info.Name), checks: breaking(info, info.Unhealthy)}
	n.unhealthy = len(n.checks) > 0
	failing := breaking(info, info.Failing)
	n.checks, n.confirmed = append(n.checks, failing...), n.unhealthy && (len(failing) > 0 || n.CheckSeconds == 0)
	slices.Sort(n.checks)
	n.checks = slices.Compact(n.checks)
	if h.now-n.firstReboot >= settings.memory {
		n.reboots = 0
	}
	return n
}

// deadline returns when the present phase has taken too long. A new leader starts IdleSince again.
func (n *node) deadline() int64 { return max(n.since, n.IdleSince) + settings.testTime }

func (n *node) underRepair() bool { return n.phase != inService && n.phase != keptOut }

// isAvailable reports whether a repair of the node would interrupt neither an operator's work nor a power step.
func (n *node) isAvailable() bool {
	isOn := n.Power == "" && n.PowerRequest == "" && !n.Down
	return isOn && n.phase == inService && n.DrainedBy == ""
}

// review takes each node as far as the state of all allows. If events were lost, tests are repeated.
func (h *healer) review(all []abi.NodeInfo, behind bool) {
	nodes := h.track(all)
	h.followTrails(nodes)
	outages := h.findOutages(all, nodes)
	free := settings.maxRepairs
	if free < 0 {
		free = max(2, len(all)/20)
	}
	for _, n := range nodes {
		if behind && n.phase == underTest {
			n.enter(checking, h.now)
		}
		switch {
		case len(h.Actions) > abi.MaxActions/2:
			h.Wake(h.now)
		case n.phase != inService:
			h.advance(n)
		}
		if n.underRepair() && !h.after(n.deadline()) { // one that is stuck gives up its place
			free--
		}
	}
	slices.SortStableFunc(nodes, func(a, b *node) int { return cmp.Compare(a.failed, b.failed) })
	for _, n := range nodes {
		hasOwnFault := n.confirmed && !n.paused && n.array == ""
		isDue := n.isAvailable() && hasOwnFault && !h.awaitsJob(n, nodes) && outages.settled(n)
		switch {
		case !isDue:
		case len(h.Actions) > abi.MaxActions/2:
			h.Wake(h.now)
		case n.cause == 0 && h.askAboutSuspects(n):
			n.cause, n.due = asked, h.now+evictionAnswer
			h.Wake(n.due)
		case !h.may(abi.ActionReboot) && n.cause != evicted: // its check keeps it out of service
			n.cause = evicted
			h.evict(n)
		case h.may(abi.ActionReboot) && free > 0:
			free--
			n.enter(draining, h.now)
			h.onNode(abi.ActionDrain, n.Name, repairing+n.Reason)
		}
		if n.phase == inService && n.DrainedBy == "" && len(n.checks) > 0 && !n.confirmed { // no event tells of the next run
			h.Wake(h.now + n.grace())
		}
		if n.phase != inService || h.data.Free() > 128<<10 || len(n.checks) == 0 {
			h.store(n.Name, n.repair)
		}
	}
	h.noteOutages(nodes, outages.checks)
	h.warn(nodes, outages.checks)
}

// awaitsJob reports whether a job on a broken node may be the cause: one that has met the fault before, or that another
// node under repair has too. The node's repair then waits until that job has left, and its checks have seen that.
func (h *healer) awaitsJob(n *node, nodes []*node) bool {
	isOnNode := func(job uint64) bool { return slices.Contains(n.Jobs, job) }
	sharesJob := func(other *node) bool {
		return other != n && (other.underRepair() || other.cause == evicted) && slices.ContainsFunc(other.Jobs, isOnNode)
	}
	if !slices.ContainsFunc(n.Jobs, h.isCulprit) && !slices.ContainsFunc(nodes, sharesJob) {
		return false
	}
	n.due = h.now + n.grace()
	h.Wake(h.now + n.span())
	return true
}

// track returns the nodes that fail or have a repair, and forgets those that no longer exist.
func (h *healer) track(all []abi.NodeInfo) (nodes []*node) {
	stored := map[string]bool{}
	for _, key := range append(h.data.Keys("node/"), h.data.Keys("fault/")...) {
		_, name, _ := strings.Cut(key, "/")
		stored[name] = true
	}
	for i := range all {
		info := &all[i]
		if !stored[info.Name] && len(info.Unhealthy)+len(info.Failing) == 0 && info.DrainedBy != self {
			continue
		}
		delete(stored, info.Name)
		n := h.nodeOf(info)
		h.observe(n)
		if n.phase == inService && n.DrainedBy == self { // 0.1.0 has not stored all its drains
			n.phase, n.failed = keptOut, 1
		}
		if n.failed == 0 && len(n.checks) > 0 {
			n.failed = h.now
		}
		nodes = append(nodes, n)
	}
	for name := range stored {
		h.store(name, repair{})
	}
	return nodes
}

// warn tells the operator of outages, and of the nodes that stay out of service.
func (h *healer) warn(nodes []*node, outages []string) {
	var paused, unbooted, out, slow, tripped, arrays []string
	for _, n := range nodes {
		described := n.Name + " (" + strings.ToValidUTF8(n.Reason[:min(len(n.Reason), 160)], "") + ")"
		if at := slices.IndexFunc(n.Jobs, h.isCulprit); at >= 0 {
			tripped = append(tripped, "job "+strconv.FormatUint(n.Jobs[at], 10)+" on "+n.Name)
		}
		switch {
		case n.array != "":
			arrays = append(arrays, "array "+n.array+" on "+n.Name)
		case n.phase == keptOut && n.cause == notRebooted:
			unbooted = append(unbooted, described)
		case n.phase == keptOut:
			out = append(out, described)
		case n.paused:
			paused = append(paused, n.Name)
		case n.underRepair() && (h.now >= n.deadline() || n.Down):
			slow = append(slow, described)
		}
	}
	var warnings []string
	add := func(text string, names []string, shown int) {
		if len(names) > shown {
			warnings = append(warnings, text+strings.Join(names[:shown], ", ")+" and "+strconv.Itoa(len(names)-shown)+" more")
		} else if len(names) > 0 {
			warnings = append(warnings, text+strings.Join(names, ", "))
		}
	}
	add("an array seems to cause the faults of its nodes, so their repairs wait; correct or cancel it: ", arrays, 3)
	add("many nodes fail the check "+strings.Join(outages, ", ")+" together, so their repairs are paused; look for a shared cause: ", paused, 5)
	add("nodes were not rebooted, and stay drained until an operator resumes them: ", unbooted, 1)
	add("nodes are kept out until an operator resumes them: ", out, 2)
	add("running jobs seem to cause their nodes' faults: ", tripped, 2)
	add("repairs are overdue: ", slow, 1)
	add("jobs of several users fail first on these nodes; test them, or set test_command: ", h.untested(), 2)
	h.Do(abi.Action{Kind: abi.ActionWarn, Reason: sentence(strings.Join(warnings, ". Also, "))})
}
