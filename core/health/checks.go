package health

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/state"
)

const (
	// claimLife is how long a check may have a node to itself: an agent that has not answered by
	// then will not.
	claimLife = 5 * time.Minute

	// unfitInterval is when a node that was idle and unfit is looked at again: somebody may have
	// repaired it.
	unfitInterval = 10 * time.Minute
)

// notice wakes Run if what checks say of a node changes anything.
func (m *Monitor) notice(view *state.View, node *core.Node, reports []core.CheckReport) {
	for _, r := range reports {
		slot := view.PluginSlot(core.PluginCheck, r.Check)
		if slot == nil || slot.Active == nil || slot.Active.Index != r.Index || r.Check == core.ShadowSlot {
			continue
		}
		if j, changes := judgeWord(view, node, slot.Active, r); changes && !m.waitsForLimit(node, j) {
			chans.Notify(m.news)
			return
		}
	}
}

// judgeWord returns what follows from the last word of a check about a node, and whether
// anything does. A verdict counts once it was given often enough in a row, and a check keeps
// a node to itself until then.
func judgeWord(view *state.View, node *core.Node, check *core.Activation, r core.CheckReport) (core.Judgement, bool) {
	j, routine := core.Judgement{Node: node.Name, Check: r.Check}, check.Routine.WithDefaults()
	objection, onlyWarns := node.Objection(r.Check), node.OnProbation(check)
	objects, closed := objection != nil, r.Closed
	isNews := !objects || objection.Closed != closed
	switch {
	case r.Verdict == core.VerdictUnfit && isNews && r.InARow >= routine.FailAfter && !onlyWarns:
		j.Verdict, j.Reason, j.Closed = core.VerdictUnfit, r.Reason, closed
	case r.Verdict == core.VerdictFit && objects && r.InARow >= routine.RecoverAfter:
		j.Verdict = core.VerdictFit
	}
	j.Passed = onlyWarns && r.Verdict == core.VerdictFit
	if node.Claim.Check == r.Check && node.Claim.Index == r.Claim {
		agrees := r.Verdict == "" || objects == (r.Verdict == core.VerdictUnfit)
		j.Release = j.Verdict != "" || agrees || onlyWarns
	}
	return j, hasEffect(j)
}

func hasEffect(j core.Judgement) bool { return j.Verdict != "" || j.Release || j.Passed }

// followChecks proposes what follows from the words of checks, and nodes for those that want
// idle ones.
func (m *Monitor) followChecks(ctx context.Context) {
	view := m.view()
	judgements := m.applyLimit(view, m.judgeChecks(view))
	if len(judgements) > 0 && m.propose(ctx, core.JudgeNodes{Judgements: judgements}) {
		m.tellJudgements(judgements)
	}
	view = m.view()
	m.logLimit(view)
	m.followShadow(view)
	for _, slot := range view.ActiveSlots(core.PluginCheck) {
		if slot.Active.Routine.When != core.CheckIdle {
			continue
		}
		if nodes := m.wanted(view, slot.Active); len(nodes) > 0 {
			m.propose(ctx, core.ClaimNodes{Check: slot.Name, Nodes: nodes})
		}
	}
}

// propose reports whether a command is in the state.
func (m *Monitor) propose(ctx context.Context, command core.Command) bool {
	bounded, cancel := context.WithTimeout(ctx, m.config.ProposeTimeout)
	defer cancel()
	_, err := m.proposer.Propose(bounded, command)
	if err != nil && ctx.Err() == nil {
		m.log.Warn("cannot record health check verdicts, retrying", "error", err)
	}
	return err == nil
}

// judgeChecks returns what ought to change of a view.
func (m *Monitor) judgeChecks(view *state.View) []core.Judgement {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	var judgements []core.Judgement
	for _, slot := range view.ActiveSlots(core.PluginCheck) {
		for node := range view.NodesInScope(slot.Active.Routine) {
			if report, known := m.word(node, slot.Active); known {
				if j, changes := judgeWord(view, node, slot.Active, report); changes {
					judgements = append(judgements, j)
					continue
				}
			}
			if node.Claim.Check == slot.Name && (node.Down || m.waited(node.Claim.At, now) > claimLife) {
				judgements = append(judgements, core.Judgement{Node: node.Name, Check: slot.Name, Release: true})
			}
		}
	}
	return judgements
}

// word returns the last word of an active check about a node; false if this controller has
// heard none. The caller holds mu.
func (m *Monitor) word(node *core.Node, active *core.Activation) (core.CheckReport, bool) {
	if b := m.beats[node.Name]; b != nil && b.agent == node.Agent {
		for _, reports := range [][]core.CheckReport{b.vitals.Checks, b.examined} {
			for _, r := range reports {
				if r.Check == active.Name && r.Index == active.Index {
					return r, true
				}
			}
		}
	}
	return core.CheckReport{}, false
}

// words returns the last words of the active checks about a node, in their order and with the site's
// severity. The caller holds mu.
func (m *Monitor) words(view *state.View, name string) (reports []core.CheckReport) {
	node := view.Node(name)
	for _, slot := range view.ActiveSlots(core.PluginCheck) {
		if node == nil || !view.Rules().Scope(slot.Active.Routine)(node) {
			continue
		}
		if report, known := m.word(node, slot.Active); known {
			report.Closed = isUnfit(report) && slot.Active.Routine.OnlyCloses(report.Closed)
			reports = append(reports, report)
		}
	}
	return reports
}

// Verdicts counts nodes by the last verdict of each active check that this controller has heard.
func (m *Monitor) Verdicts() map[string]map[core.Verdict]int {
	view := m.view()
	counts := map[string]map[core.Verdict]int{}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, slot := range view.ActiveSlots(core.PluginCheck) {
		counts[slot.Name] = map[core.Verdict]int{core.VerdictFit: 0, core.VerdictUnfit: 0, "": 0}
		for node := range view.NodesInScope(slot.Active.Routine) {
			if report, known := m.word(node, slot.Active); known {
				counts[slot.Name][report.Verdict]++
			}
		}
	}
	return counts
}

// wanted returns idle nodes about which a check is due, as many as it may have more, those
// first that have waited the longest.
func (m *Monitor) wanted(view *state.View, active *core.Activation) []string {
	routine := active.Routine.WithDefaults()
	room := int(routine.MaxUnavailable)
	for node := range view.ClaimedNodes() {
		if node.Claim.Check == active.Name {
			room--
		}
	}
	if room <= 0 {
		return nil
	}
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	type candidate struct {
		name  string
		since time.Time
	}
	var due []candidate
	for node := range view.NodesInScope(routine) {
		b := m.beats[node.Name]
		if node.Down || node.Jobs > 0 || node.Claim.Check != "" || node.Power.State != "" || b == nil || b.heard.IsZero() {
			continue
		}
		interval := time.Duration(routine.Interval)
		if node.Objection(active.Name) != nil {
			interval = min(interval, unfitInterval)
		}
		var last time.Time
		if before := b.claimed[active.Name]; before.index == active.Index { // a new configuration has asked nobody yet
			last = before.at
		}
		ready := now.Sub(last) > 2*claimLife // if nobody answered then, jobs have had the node since
		if report, known := m.word(node, active); known && !report.At.Before(last) {
			ready = now.Sub(report.At) >= interval
		}
		if ready {
			due = append(due, candidate{node.Name, last})
		}
	}
	slices.SortStableFunc(due, func(a, b candidate) int { return a.since.Compare(b.since) })
	var names []string
	for _, c := range due[:min(room, len(due))] {
		b := m.beats[c.name]
		lazymap.Set(&b.claimed, active.Name, wish{active.Index, now})
		names = append(names, c.name)
	}
	return names
}

func (m *Monitor) tellJudgements(judgements []core.Judgement) {
	told := 0
	for _, j := range judgements {
		if j.Verdict == "" {
			continue
		}
		if told++; told > namedNodes {
			m.log.Warn("health checks changed further nodes", "nodes", len(judgements)-namedNodes)
			return
		}
		if j.Verdict == core.VerdictUnfit {
			m.log.Warn("node is unhealthy", "node", j.Node, "plugin", j.Check, "reason", j.Reason)
		} else {
			m.log.Info("node is healthy again", "node", j.Node, "plugin", j.Check)
		}
	}
}
