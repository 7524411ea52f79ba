package health

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// examineEvery is how often it is looked whether a check on the leader is due.
const examineEvery = time.Second

// RunChecks asks the checks that are active on the leader about every node, each at its
// interval, until ctx is done, and then returns nil. It is a task of the leader, beside Run.
func (m *Monitor) RunChecks(ctx context.Context) error {
	for retry.Tick(ctx, examineEvery) {
		watchdog.Busy(ctx)
		view := m.view()
		for _, slot := range view.PluginSlots(core.PluginCheck) {
			if slot.Active != nil && slot.Active.Routine.On == core.CheckOnLeader {
				check := namedAfter(slot)
				for node := range view.NodesInScope(slot.Active.Routine) {
					m.examine(ctx, check, node)
					watchdog.Advance(ctx)
				}
			}
		}
		watchdog.Idle(ctx)
	}
	return nil
}

// examine asks one check about one node if that is due.
func (m *Monitor) examine(ctx context.Context, active *core.Activation, node *core.Node) {
	facts, before := m.due(active, node)
	if facts == nil || ctx.Err() != nil {
		return
	}
	report, asked := m.config.Examine(ctx, active, node.Name, facts)
	if !asked {
		return
	}
	report.CountFrom(before)
	m.mu.Lock()
	if b := m.beats[node.Name]; b != nil && b.agent == node.Agent {
		b.examined = append(slices.DeleteFunc(slices.Clone(b.examined), func(r core.CheckReport) bool { return r.Check == report.Check }), report)
		m.noteFailing(node.Name, b)
	}
	m.mu.Unlock()
	m.notice(m.view(), node, []core.CheckReport{report})
}

// due returns the facts about a node that a check has not seen, and its last word; nil
// before its interval is over.
func (m *Monitor) due(active *core.Activation, node *core.Node) (facts []byte, before core.CheckReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.beats[node.Name]
	if b == nil || b.agent != node.Agent {
		return nil, before
	}
	before, known := m.word(node, active)
	if known && m.clock().Sub(before.At) < time.Duration(active.Routine.WithDefaults().Interval) {
		return nil, before
	}
	return b.facts, before
}
