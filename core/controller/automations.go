package controller

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/automation"
	"github.com/rowelhq/rowel/core/internal/program"
)

// automations is the leader's two tasks for them.
type automations struct {
	supervisor *automation.Supervisor
	executor   *automation.Executor
}

func (c *Controller) openAutomations() {
	log := c.log.Named("automation")
	c.automations.supervisor = &automation.Supervisor{
		Plugins: c.room, View: c.store.View, Proposer: c.door(), Measurements: c.health, Clock: c.clocks.cluster.Now,
		React: c.audience.recorder.React, PerMinute: c.config.Plugins.ActionsPerMinute, Logger: log, Listener: c.health,
	}
	c.automations.executor = &automation.Executor{
		RunOnNode: c.dispatch.RunOnNode, Mail: c.mail.Notify, View: c.store.View, Proposer: c.automations.supervisor, Logger: log,
	}
	for _, command := range c.config.Commands {
		c.automations.executor.Commands = append(c.automations.executor.Commands, program.Command{
			Name: command.Name, Argv: command.Argv, User: command.User, Env: command.Env, Timeout: command.Timeout,
			MaxOutput: int(command.MaxOutput),
		})
	}
}

func (c *Controller) automationWarnings() []string {
	return append(c.automations.supervisor.Warnings(), c.automations.executor.Warnings()...)
}

// automationWarning describes an automation that has failed to start or whose circuit breaker is open.
func automationWarning(s *core.PluginStatus) string {
	return fmt.Sprintf("automation %s is not running, and its events wait: %s; fix it, then run rowel plugin reset %s",
		s.PluginRef, s.Fault, s.Name)
}

// automationActions is the metric rowel_automation_actions_total.
func automationActions(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for _, slot := range c.store.View().ActiveSlots(core.PluginAutomation) { // from zero, so that a rate shows the first action
		for _, grant := range slot.Active.Grants {
			if action, is := strings.CutPrefix(grant, "action:"); is {
				values[slot.Name+labelSeparator+action] = 0
			}
		}
	}
	for labels, count := range c.automations.supervisor.Actions() {
		values[labels[0]+labelSeparator+labels[1]] = float64(count)
	}
	return values
}

// automationBacklog is the metric rowel_automation_backlog_events.
func automationBacklog(c *Controller) map[string]float64 {
	view, values := c.store.View(), map[string]float64{}
	for _, slot := range view.PluginSlots(core.PluginAutomation) {
		if cursor := view.EventCursor(slot.Name); cursor != nil {
			values[slot.Name] = float64(view.NextEvent() - cursor.Next)
		}
	}
	return values
}
