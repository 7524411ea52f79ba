package abi

// The values of JobColumns.Override. A policy with an order of its own puts these jobs first and last.
const (
	OverrideUp   = 1
	OverrideDown = 2
)

// PreferenceColumns holds the lists by which gates rank the nodes. Since ABI 1.6.
type PreferenceColumns struct {
	Rank []uint32 // at list*Nodes.Len + node; a lower one is used first
}

// PreemptionCost returns the rank of a running row's job among the victims, or 0 for all if no rule has ranked them.
func (p *Picture) PreemptionCost(row uint32) uint32 { return valueAt(p.Running.Cost, row) }

// RanksFor returns the rank of each node for a pending job, or nil if no gate prefers any.
func (p *Picture) RanksFor(job uint32) []uint32 {
	if len(p.Jobs.Preference) == 0 || p.Jobs.Preference[job] == 0 {
		return nil
	}
	return p.Preferences.Rank[int(p.Jobs.Preference[job]-1)*p.Nodes.Len():][:p.Nodes.Len()]
}
