package health

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Withheld returns how many nodes fail a health check and stay in service because of the drain limit. It is 0 on a
// follower.
func (m *Monitor) Withheld() int { return int(m.withheld.Load()) }

// applyLimit removes the verdicts that Apply would ignore, so that they are not proposed again at every heartbeat.
func (m *Monitor) applyLimit(view *state.View, judgements []core.Judgement) (allowed []core.Judgement) {
	if len(judgements) == 0 {
		m.withheld.Store(0)
		return nil
	}
	drains, added, withheld := view.Drains(), map[string]bool{}, map[string]bool{}
	for _, j := range judgements {
		if j.Verdict == core.VerdictUnfit && !added[j.Node] {
			if added[j.Node] = drains.Add(view.Node(j.Node)); !added[j.Node] {
				withheld[j.Node], j.Verdict, j.Reason, j.Closed = true, "", "", false
			}
		}
		if hasEffect(j) {
			allowed = append(allowed, j)
		}
	}
	m.withheld.Store(int64(len(withheld)))
	return allowed
}

// waitsForLimit reports whether applyLimit is likely to drop a judgement, which can then wait for the next tick.
func (m *Monitor) waitsForLimit(node *core.Node, j core.Judgement) bool {
	return j.Verdict == core.VerdictUnfit && !j.Release && !node.DrainedByPlugin() && m.Withheld() > 0
}

// logLimit logs when the drain limit is reached, by health checks or automations, and when it no longer is.
func (m *Monitor) logLimit(view *state.View) {
	drains := view.Drains()
	limited := drains.Reached() || m.Withheld() > 0
	switch {
	case limited && !m.limited:
		m.log.Warn("drain limit reached, plugins take no further node out of service", "nodes", drains.Nodes, "limit", drains.Limit)
	case !limited && m.limited:
		m.log.Info("drain limit no longer reached", "nodes", drains.Nodes, "limit", drains.Limit)
	}
	m.limited = limited
}
