package controller

import (
	"cmp"
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/scheduler"
)

// TakeGates implements scheduler.Gates.
func (p policies) TakeGates() (gates []scheduler.Gate, done func()) {
	active, done := p.registry.Gates()
	for _, g := range active {
		gate := schedulerGate(g)
		if g.Shadow {
			gate.Shadow = func(finding core.ShadowFinding) { p.registry.NoteShadow(core.PluginGate, &g.Activation, finding) }
		}
		gates = append(gates, gate)
	}
	return gates, done
}

func schedulerGate(g activation.Gate) scheduler.Gate {
	return scheduler.Gate{Name: g.Name, Edition: g.Edition, Inputs: g.Inputs, Deny: g.Deny, Call: g.Call}
}

// ruleWarnings describes an active scheduling rule that does not work, for all jobs or for some.
func (c *Controller) ruleWarnings(s activation.Standing, leading bool) (warnings []string) {
	failures := c.ruleFailures(s.Name)
	switch {
	case s.State == activation.StandingFailed:
		return []string{fmt.Sprintf("rule %s failed to start, so its on_failure applies unless its previous version is loaded: %s; "+
			"roll it back or activate another version", s.PluginRef, s.Fault)}
	case !leading:
		return nil
	case s.State == activation.StandingStarting:
		return []string{fmt.Sprintf("rule %s is still loading: pending jobs wait for it", s.PluginRef)}
	case s.State == activation.StandingOpen:
		warnings = append(warnings, fmt.Sprintf("rule %s has failed too often and its circuit breaker is open, so its last verdicts stand "+
			"and its on_failure applies to other jobs: %s; it is retried, or fix it and run rowel plugin reset %s", s.PluginRef, s.Fault, s.Name))
	case failures.Fault != "":
		warnings = append(warnings, fmt.Sprintf("rule %s fails for all jobs, so its last verdicts stand and its on_failure applies to other jobs: %s",
			s.PluginRef, failures.Fault))
	}
	switch job := c.store.View().Job(failures.Job); {
	case job != nil:
		which := "job " + job.DisplayID()
		if failures.Jobs > 1 {
			which = fmt.Sprintf("%d jobs, the first of them %s", failures.Jobs, which)
		}
		warnings = append(warnings, fmt.Sprintf("rule %s: %s fails for %s: %s", s.Name, cmp.Or(failures.Function, "the call"), which, failures.Reason))
	case failures.Suspects > 0:
		warnings = append(warnings, fmt.Sprintf("rule %s has failed for one of %d jobs, which is being searched: %s", s.Name, failures.Suspects, failures.Reason))
	}
	return warnings
}

// ruleFailures returns those of one rule. Only the leader calls rules.
func (c *Controller) ruleFailures(name string) scheduler.RuleFailures {
	leadership, _ := c.member.Leadership()
	for _, failures := range c.scheduler.RuleFailures() {
		if failures.Rule == name && leadership.Leading {
			return failures
		}
	}
	return scheduler.RuleFailures{}
}

// ofRules makes a metric of each active scheduling rule.
func ofRules(value func(activation.Standing, scheduler.RuleFailures) float64) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := map[string]float64{}
		for _, s := range c.registry.Standings() {
			if s.Kind == core.PluginGate && s.Slot != core.ShadowSlot {
				values[s.Name] = value(s, c.ruleFailures(s.Name))
			}
		}
		return values
	}
}

// ruleFailedJobs is the metric rowel_rule_failed_jobs.
func ruleFailedJobs(_ activation.Standing, failures scheduler.RuleFailures) float64 {
	return float64(max(failures.Jobs, min(failures.Suspects, 1)))
}

// ruleStopped is the metric rowel_rule_circuit_open.
func ruleStopped(s activation.Standing, failures scheduler.RuleFailures) float64 {
	if s.State == activation.StandingFailed || s.State == activation.StandingOpen || failures.Fault != "" {
		return 1
	}
	return 0
}
