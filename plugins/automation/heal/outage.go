package main

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

const minSettle = 10_000

// span returns the time within which all nodes run the checks that this one fails.
func (n *node) span() int64 {
	return max(minSettle, settings.settle, min(1250*n.CheckSeconds, 600_000))
}

// grace returns the time that its checks need to see that a cause is gone.
func (n *node) grace() int64 { return 3 * n.span() }

// window returns for how long its failure counts as recent.
func (n *node) window() int64 { return max(300_000, 2*n.span()) }

// groupsOf returns the sets of nodes that may share a cause with a node: its partitions, and "" for the cluster. A node
// that is off, down or in an operator's care is in none.
func groupsOf(n *abi.NodeInfo) []string {
	if n.Down || n.Power != "" && n.Power != abi.Rebooting || n.DrainedBy != "" && n.DrainedBy != self {
		return nil
	}
	return append(slices.Clip(n.Partitions), "")
}

// tally counts the nodes of a group that fail a check.
type tally struct {
	recent int // or known to be in an outage
	known  int
}

// outages is what the failures of all nodes show.
type outages struct {
	*healer
	checks []string         // that have an outage
	sizes  map[string]int   // by group
	latest map[string]int64 // by check: when the last node began to fail it
}

// threshold returns how many nodes of a group make an outage, or 0 if none do.
func (o *outages) threshold(group string) int {
	switch size := o.sizes[group]; {
	case settings.outageNodes >= 0:
		return settings.outageNodes
	case size <= 6:
		return 2
	default:
		return min(max(3, (size+9)/10), 20)
	}
}

// findOutages sets paused and shared in the nodes. An outage lasts until fewer than half of its threshold are left.
func (h *healer) findOutages(all []abi.NodeInfo, nodes []*node) *outages {
	o := &outages{healer: h, sizes: map[string]int{}, latest: map[string]int64{}}
	for i := range all {
		for _, group := range groupsOf(&all[i]) {
			o.sizes[group]++
		}
	}
	tallies, newcomers := o.count(nodes)
	for _, n := range nodes {
		for _, check := range n.checks {
			if n.isNew(h.now) && newcomers[check] > 1 {
				n.shared = max(n.shared, together)
			}
			for _, group := range groupsOf(n.NodeInfo) {
				t, least := tallies[[2]string{check, group}], o.threshold(group)
				if least > 0 && (t.recent >= least || t.known >= max(2, least/2)) {
					n.paused, o.checks = true, append(o.checks, check)
				}
			}
		}
		switch {
		case n.paused && n.isRecent(h.now):
			n.shared = inOutage
		case !n.paused && n.shared == inOutage:
			n.shared, n.due = together, h.now+n.grace()
		}
		if n.paused {
			h.Wake(h.now + n.grace()) // no event comes from the nodes beyond the drain limit
		}
	}
	slices.Sort(o.checks)
	o.checks = slices.Compact(o.checks)
	return o
}

func (n *node) isRecent(now int64) bool { return n.shared == inOutage || now-n.failed < n.window() }

// isNew reports whether a node has become unhealthy within the last round of its checks.
func (n *node) isNew(now int64) bool {
	return n.unhealthy && now-n.failed <= n.window() && (n.due == 0 || now-n.due <= n.span())
}

// count returns the tallies by check and group, and the nodes that are new by check.
func (o *outages) count(nodes []*node) (tallies map[[2]string]tally, newcomers map[string]int) {
	tallies, newcomers = map[[2]string]tally{}, map[string]int{}
	for _, n := range nodes {
		groups := groupsOf(n.NodeInfo)
		if len(groups) == 0 || !n.isRecent(o.now) {
			continue
		}
		for _, check := range n.checks {
			o.latest[check] = max(o.latest[check], n.failed)
			if n.isNew(o.now) {
				newcomers[check]++
			}
			for _, group := range groups {
				t := tallies[[2]string{check, group}]
				t.recent++
				if n.shared == inOutage {
					t.known++
				}
				tallies[[2]string{check, group}] = t
			}
		}
	}
	return tallies, newcomers
}

// settled reports whether an unhealthy node has waited long enough for an outage to show. The more nodes an outage
// takes, the sooner the next of them runs its check. Each further failure starts the wait again, up to a bound.
func (o *outages) settled(n *node) bool {
	wait := settings.settle
	if wait < 0 {
		wait = minSettle
		for _, group := range groupsOf(n.NodeInfo) {
			if least := int64(o.threshold(group)); least > 0 {
				wait = max(wait, min(n.span(), 4*n.span()/least))
			}
		}
	}
	if n.due == 0 {
		n.due = o.now + wait
	}
	at := n.due
	for _, check := range n.checks {
		at = max(at, min(o.latest[check]+wait, n.due+n.grace()))
	}
	return o.after(at)
}
