package automation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Runs returns the unfinished runs and the kept ones, oldest first. Only the leader knows which have begun.
func (x *Executor) Runs() (list []core.Run) {
	view := x.View()
	for call := range view.EndedCalls() {
		shown := core.Run{CommandCall: *call, State: call.Ended}
		if call.Ended == core.RunFailed {
			shown.Failures = 1
		}
		list = append(list, shown)
	}
	x.mu.Lock()
	for call := range view.CommandCalls() {
		shown := core.Run{CommandCall: *call, State: core.RunWaiting}
		if r := x.runs[call.ID]; r != nil {
			shown.Failures, shown.Error = r.failures, r.last.Error
			if r.failures > 0 {
				shown.State = core.RunRetrying
			} else if r.cancel != nil || r.outcome != nil {
				shown.State = core.RunRunning
			}
		}
		list = append(list, shown)
	}
	x.mu.Unlock()
	slices.SortFunc(list, func(a, b core.Run) int { return strings.Compare(a.ID, b.ID) })
	return list
}

// Failing implements Runs.
func (x *Executor) Failing(slot string) int {
	count, _ := x.failing(func(call *core.CommandCall) bool { return call.Slot == slot })
	return count
}

// failing counts the runs that wait to be repeated, and returns the error of the newest.
func (x *Executor) failing(selected func(*core.CommandCall) bool) (count int, failure string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	newest := ""
	for id, r := range x.runs {
		if r.failures == 0 || r.call == nil || !selected(r.call) {
			continue
		}
		count++
		if id > newest {
			newest, failure = id, r.last.Error
		}
	}
	return count, failure
}

// Began implements Runs.
func (x *Executor) Began(node string) (id string, at time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.began[node].id, x.began[node].at
}

// Warnings names the granted commands that this controller lacks, and those that fail.
func (x *Executor) Warnings() (warnings []string) {
	for _, slot := range x.View().PluginSlots(core.PluginAutomation) {
		if slot.Active == nil || slot.Name == core.ShadowSlot {
			continue
		}
		for _, grant := range slot.Active.Grants {
			if warning := x.commandWarning(slot.Name, grant); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings
}

func (x *Executor) commandWarning(slot, grant string) string {
	name, local := strings.CutPrefix(grant, abi.GrantCommandPrefix)
	name = strings.TrimPrefix(name, abi.GrantNodeCommandPrefix)
	if local && !slices.ContainsFunc(x.Commands, func(c program.Command) bool { return c.Name == name }) {
		return fmt.Sprintf("automation %s needs the command %s: add a command block to this controller's configuration", slot, name)
	}
	count, failure := x.failing(func(call *core.CommandCall) bool {
		return call.Slot == slot && call.Command == name && call.OnNode != local
	})
	if count > 0 {
		return fmt.Sprintf("command %s of automation %s failed: %s; runs that are being repeated: %d; see rowel plugin runs", name, slot, failure, count)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if failure := x.failures[name]; local && failure != "" {
		return fmt.Sprintf("command %s of automation %s failed: %s; see rowel plugin runs", name, slot, failure)
	}
	return ""
}
