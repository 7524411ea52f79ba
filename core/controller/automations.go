package controller

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/internal/automation"
	"github.com/rowelhq/rowel/core/internal/program"
)

var _ automation.Verdicts = (*health.Monitor)(nil)

// automations is the leader's two tasks for them.
type automations struct {
	supervisor *automation.Supervisor
	executor   *automation.Executor
}

func (c *Controller) openAutomations() {
	log := c.log.Named("automation")
	c.automations.supervisor = &automation.Supervisor{
		Plugins: c.registry, View: c.store.View, Proposer: c.proposer(), Measurements: c.health, Clock: c.clocks.cluster.Now,
		React: c.observers.recorder.React, PerMinute: c.config.Plugins.ActionsPerMinute, Logger: log, Listener: c.health,
	}
	c.automations.executor = &automation.Executor{
		Signal: c.dispatch.Signal, Barrier: c.member.Barrier, Clock: c.clocks.cluster.Now,
		RunOnNode: c.dispatch.RunOnNode, Mail: c.mail.Notify, View: c.store.View, Proposer: c.automations.supervisor, Logger: log,
		Stopped: c.stoppedAutomations, FailedRuns: c.health.FailedRuns, MayGetCommand: c.mayGetCommand,
	}
	c.automations.supervisor.Runs = c.automations.executor
	c.automations.supervisor.PrepareAdmission = c.api.PrepareAdmission
	c.automations.supervisor.BeginAdmission = func(ctx context.Context) (automation.Admission, error) { return c.api.BeginAdmission(ctx) }
	for _, command := range c.config.Commands {
		c.automations.executor.Commands = append(c.automations.executor.Commands, program.Command{
			Name: command.Name, Argv: command.Argv, User: command.User, Env: c.daemon().Env(command.Env), Timeout: command.Timeout,
			MaxOutput: int(command.MaxOutput),
		})
	}
}

// CommandsDir returns the directory that comes first in the PATH of commands and the mail program.
func (c *Controller) CommandsDir() string { return filepath.Join(c.config.DataDir, "commands") }

// daemon has absolute paths, because programs run in the root directory.
func (c *Controller) daemon() program.Daemon {
	commands, _ := filepath.Abs(c.CommandsDir()) // the data directory could not have been opened otherwise
	socket, _ := filepath.Abs(c.SocketPath())
	return program.Daemon{Commands: commands, Socket: socket}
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

// automationRuns is the metric rowel_automation_runs.
func automationRuns(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for _, slot := range c.store.View().ActiveSlots(core.PluginAutomation) {
		for _, state := range []core.RunState{core.RunWaiting, core.RunRunning, core.RunRetrying, core.RunFailed, core.RunSkipped} {
			values[slot.Name+labelSeparator+string(state)] = 0
		}
	}
	for _, run := range c.automations.executor.Runs() {
		if run.Slot != "" {
			values[run.Slot+labelSeparator+string(run.State)]++
		}
	}
	return values
}

// stoppedAutomations says of each active automation whether it has failed to start or its circuit breaker is open.
func (c *Controller) stoppedAutomations() map[string]bool {
	stopped := map[string]bool{}
	for _, s := range c.registry.Standings() {
		if s.Kind == core.PluginAutomation && s.Slot != core.ShadowSlot {
			stopped[s.Name] = s.State == activation.StandingFailed || s.State == activation.StandingOpen
		}
	}
	return stopped
}

// automationStopped is the metric rowel_automation_circuit_open.
func automationStopped(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for name, stopped := range c.stoppedAutomations() {
		values[name] = 0
		if stopped {
			values[name] = 1
		}
	}
	return values
}
