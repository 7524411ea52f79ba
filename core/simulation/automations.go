package simulation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/internal/automation"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Automation is a configured automation, such as a *plugin.Plugin.
type Automation interface {
	Manifest() abi.Manifest
	React(ctx context.Context, request *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error)
}

type runner struct {
	*automation.Runner
	due time.Duration // of its next step if nothing happens, or none
}

func setsAllowances(a Automation) bool {
	return slices.Contains(a.Manifest().Grants, abi.GrantActionPrefix+abi.ActionAllow)
}

// grantsOf returns the grants that an automation requests. One that drains nodes may also reboot them, which at a site is a
// separate choice.
func grantsOf(m abi.Manifest) []string {
	const reboot = abi.GrantActionPrefix + abi.ActionReboot
	if slices.Contains(m.Grants, abi.GrantActionPrefix+abi.ActionDrain) && !slices.Contains(m.Grants, reboot) {
		return append(slices.Clip(m.Grants), reboot)
	}
	return m.Grants
}

func (o *operations) beginAutomations() error {
	for _, a := range o.s.automations() {
		m := a.Manifest()
		activation, err := o.activate(core.Plugin{Name: m.Name, Version: m.Version, Kind: core.PluginAutomation, Grants: grantsOf(m)})
		if err != nil {
			return fmt.Errorf("activate automation %s: %w", m.Name, err)
		}
		o.runners = append(o.runners, runner{Runner: &automation.Runner{
			Slot: m.Name, Activation: activation, Inputs: m.Inputs, React: o.caller(a), View: o.s.store.View, Proposer: o,
			Measurements: o, PerMinute: config.Default().Plugins.ActionsPerMinute,
		}})
	}
	return nil
}

// caller calls an automation. Its failure ends the simulation, whose result would not be the automation's.
func (o *operations) caller(a Automation) func(context.Context, *abi.AutomationRequest) (abi.AutomationAnswer, error, error) {
	return func(ctx context.Context, request *abi.AutomationRequest) (abi.AutomationAnswer, error, error) {
		for i := range request.Events {
			if request.Events[i].Kind == abi.EventRefused {
				o.totals.Refused++
			}
		}
		answer, fault, err := a.React(ctx, request)
		return answer, nil, cmp.Or(err, fault, checkSimulated(answer.Actions, a.Manifest().Grants))
	}
}

// checkSimulated refuses the granted actions whose effect on a job's run a trace does not tell.
func checkSimulated(actions []abi.Action, grants []string) error {
	unknown := []string{abi.ActionSubmit, abi.ActionSignal, abi.ActionSuspend, abi.ActionRequeueFinished}
	updatable := []string{
		"job_name", "comment", "admin_comment", "nice", "priority", "constraint", "nodelist", "exclude", "mem_mib", "mem_per_cpu_mib",
		"output", "error", "mail_user",
	}
	const remedy = `: try the automation with "rowel plugin shadow"`
	for i := range actions {
		switch a := &actions[i]; {
		case !slices.Contains(grants, abi.GrantActionPrefix+a.Kind):
		case slices.Contains(unknown, a.Kind):
			return core.Errorf(core.Invalid, "the simulator does not support the action %s"+remedy, a.Kind)
		case a.Kind == abi.ActionUpdate && a.Set != nil:
			for _, field := range plugin.AmendedFields(*a.Set) {
				if !slices.Contains(updatable, field) {
					return core.Errorf(core.Invalid, "the simulator does not support an update of %s"+remedy, field)
				}
			}
		}
	}
	return nil
}

var _ automation.Verdicts = (*operations)(nil)

// MeasureJob implements automation.Measurements. A trace has no measurements.
func (*operations) MeasureJob(*core.Job) (time.Time, time.Duration, uint64, map[string]float64) {
	return time.Time{}, 0, 0, nil
}

// NodeValues implements automation.Measurements.
func (*operations) NodeValues(string) map[string]float64 { return nil }

// activate installs a plugin without its module, and activates it with the grants that it requests.
func (o *operations) activate(p core.Plugin) (core.Activation, error) {
	p.SHA256, p.Size = fmt.Sprintf("%x", sha256.Sum256([]byte(p.Name))), 1
	for _, command := range []core.Command{
		core.BeginUpload{Upload: p.Name, SHA256: p.SHA256, Packed: 1},
		core.UploadPiece{Upload: p.Name, Data: []byte{0}},
		core.InstallPlugin{Upload: p.Name, Plugin: p},
	} {
		if _, err := o.s.apply(command); err != nil {
			return core.Activation{}, err
		}
	}
	result, err := o.s.apply(core.ActivatePlugin{Plugin: p.Ref(), Grants: p.Grants, By: "simulation"})
	if err != nil {
		return core.Activation{}, err
	}
	return result.(core.Activated).Activation, nil
}

// react steps each automation once, and lets the nodes do what follows.
func (o *operations) react(ctx context.Context) error {
	if err := o.boot(); err != nil {
		return err
	}
	if err := o.judgeAgain(); err != nil {
		return err
	}
	for i := range o.runners {
		r := &o.runners[i]
		again, err := r.Step(ctx, o.s.now)
		if err != nil {
			return fmt.Errorf("automation %s failed: %w", r.Slot, err)
		}
		if r.due = none; !again.IsZero() {
			r.due = max(again.Sub(o.s.epoch), o.now())
		}
	}
	if err := o.finishCalls(); err != nil {
		return err
	}
	return o.resumeRepaired()
}

func (o *operations) runnerDue() bool {
	return slices.ContainsFunc(o.runners, func(r runner) bool { return r.due == o.now() })
}

// Propose implements automation.Proposer.
func (o *operations) Propose(_ context.Context, command core.Command) (core.Result, error) {
	c, index := command.(core.ApplyActions), o.s.store.View().Index()
	result, err := o.s.apply(c)
	if err != nil {
		return nil, err
	}
	if len(c.Actions)+len(c.State)+len(o.held) == 0 && o.scheduled == index { // only its position has moved
		o.scheduled = o.s.store.View().Index()
	}
	var jobs []core.JobID
	for i := range c.Actions {
		o.totals.Actions++
		if c.Actions[i].Job != 0 {
			jobs = append(jobs, c.Actions[i].Job)
		}
	}
	for _, id := range o.s.leaders(jobs) {
		o.noteInterruption(id)
	}
	return result, o.s.follow()
}

// dueTime returns when a queued command ends: at once, unless it holds a job's end open.
func (o *operations) dueTime(call *core.CommandCall) time.Duration {
	if call.Command != core.EndCommand {
		return none
	}
	return call.At.Add(call.Wait).Sub(o.s.epoch)
}

// finishCalls ends the queued commands without running them. They succeed, except for an automation's on a node with
// a fault or an outage.
func (o *operations) finishCalls() error {
	var command core.FinishCalls
	for call := range o.s.store.View().CommandCalls() {
		if o.dueTime(call) > o.now() {
			continue
		}
		outcome := core.CommandOutcome{ID: call.ID}
		if call.OnNode && call.Slot != "" && !o.nodes.isHealthy(call.Nodes) {
			outcome.ExitCode, outcome.Error = 1, "exit status 1"
		}
		if call.Command == core.CheckCommand {
			outcome = automation.CheckOutcome(o.s.store.View(), call, nil, nil) // a fault is a verdict at once
		}
		command.Outcomes = append(command.Outcomes, outcome)
	}
	if len(command.Outcomes) == 0 {
		return nil
	}
	if _, err := o.s.apply(command); err != nil {
		return err
	}
	return o.s.follow()
}
