package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
)

// One failed run of a check does not drain a node, but the node starts no job until a run passes. That is the leader's
// own knowledge, which a new one has with the next heartbeat.

func isUnfit(r core.CheckReport) bool { return r.Verdict == core.VerdictUnfit }

// noteFailing keeps the list of the nodes that have a failed run. The caller holds mu.
func (m *Monitor) noteFailing(node string, b *beat) {
	if slices.ContainsFunc(b.vitals.Checks, isUnfit) || slices.ContainsFunc(b.examined, isUnfit) {
		lazymap.Set(&m.failing, node, true)
	} else {
		delete(m.failing, node)
	}
}

// failedRun is the last run of a check on a node.
type failedRun struct {
	core.CheckReport
	check          *core.Activation
	isOnlyAWarning bool // the check is on probation there
}

// failedRuns requires mu.
func (m *Monitor) failedRuns(view *state.View, name string) (runs []failedRun) {
	if !m.failing[name] {
		return nil // most nodes
	}
	for _, report := range m.words(view, name) {
		if isUnfit(report) {
			check := view.PluginSlot(core.PluginCheck, report.Check).Active
			runs = append(runs, failedRun{CheckReport: report, check: check, isOnlyAWarning: view.Node(name).OnProbation(check)})
		}
	}
	return runs
}

// FailedRuns returns the last runs on a node that have failed, whether or not that has drained it. It leaves out the
// checks that are on probation there.
func (m *Monitor) FailedRuns(node string) (reports []core.CheckReport) {
	view := m.view()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, run := range m.failedRuns(view, node) {
		if !run.isOnlyAWarning {
			reports = append(reports, run.CheckReport)
		}
	}
	return reports
}

// FailingChecks returns the checks of FailedRuns.
func (m *Monitor) FailingChecks(node string) (checks []string) {
	for _, report := range m.FailedRuns(node) {
		checks = append(checks, report.Check)
	}
	return checks
}

// Suspended returns the nodes that are in service, and start no job because of a failed run. They count for the drain
// limit, so that a faulty check cannot stop the cluster.
func (m *Monitor) Suspended(view *state.View) map[string]bool {
	m.mu.Lock()
	var candidates []*core.Node
	suspends := func(run failedRun) bool { return !run.isOnlyAWarning && run.check.Routine.When != core.CheckIdle }
	for _, name := range slices.Sorted(maps.Keys(m.failing)) {
		node := view.Node(name)
		if node != nil && node.Schedulable() && slices.ContainsFunc(m.failedRuns(view, name), suspends) {
			candidates = append(candidates, node)
		}
	}
	m.mu.Unlock()
	if len(candidates) == 0 {
		return nil
	}
	drains, suspended := view.Drains(), map[string]bool{}
	for _, node := range candidates {
		if drains.Add(node) {
			suspended[node.Name] = true
		}
	}
	return suspended
}

// FailedRunWarnings names the nodes that fail a check without being drained for it. Only the leader knows any.
func (m *Monitor) FailedRunWarnings() (warnings []string) {
	type group struct {
		check          string
		isOnlyAWarning bool
	}
	view := m.view()
	suspended, nodes, reasons := m.Suspended(view), map[group][]string{}, map[group]string{}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.SortedFunc(maps.Keys(m.failing), core.CompareHosts) {
		for _, run := range m.failedRuns(view, name) {
			if key := (group{check: run.Check, isOnlyAWarning: run.isOnlyAWarning}); run.isOnlyAWarning || suspended[name] {
				nodes[key], reasons[key] = append(nodes[key], name), name+": "+run.Reason
			}
		}
	}
	for key, names := range nodes {
		effect := "which start no job until it passes"
		if key.isOnlyAWarning {
			effect = "and only warns until it has passed there once"
		}
		warnings = append(warnings, fmt.Sprintf("check %s fails on %.100s, %s; %.300s", key.check, core.FoldHosts(names), effect, reasons[key]))
	}
	slices.Sort(warnings)
	return warnings
}
