package core

import "time"

// MaxOutages is how many finished outages the state keeps.
const MaxOutages = 20_000

// Outage is a period in which a node was down or drained. Finished ones are recorded from feature level 5.
type Outage struct {
	Number      uint64 // in the order in which they ended; 0 while it lasts
	Node        string
	Start, End  time.Time // End is zero while it lasts
	Down        bool      // otherwise drained
	Unreachable bool
	Reason      string // the last one
	By          string // empty: the controller or a health check
	Capacity    Resources
}

// Outage returns the node's current outage, if it has one. A node that is powered down has none.
func (n *Node) Outage() (Outage, bool) {
	if (!n.Down || n.Awaited()) && !n.Drain && len(n.Objections) == 0 {
		return Outage{}, false
	}
	return Outage{
		Node: n.Name, Start: n.ChangedAt, Down: n.Down || n.SetDown, Unreachable: n.Down, Reason: n.Why(), By: n.DrainedBy,
		Capacity: n.Capacity,
	}, true
}
