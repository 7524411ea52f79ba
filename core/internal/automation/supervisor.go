package automation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	// pace is the least time between two steps of a runner. Events gather meanwhile, so that a busy cluster
	// costs each automation at most ten log entries a second.
	pace = 100 * time.Millisecond

	proposeTimeout = 10 * time.Second
	lostWarning    = time.Hour // for how long status tells of lost events
	skippedWarning = 24 * time.Hour
	waitWarning    = 5 * time.Second // after which status tells of actions that wait
)

// Plugins supplies the loaded automations.
type Plugins interface {
	// Automation returns the plugin of a slot, or nil, and what to call after using it.
	Automation(slot string) (*plugin.Plugin, core.Activation, func())
	// Changed returns a channel that closes when a plugin is loaded or replaced.
	Changed() <-chan struct{}
	NoteShadow(core.PluginKind, *core.Activation, core.ShadowFinding)
}

// Supervisor keeps a Runner for each active automation. Set the exported fields before use.
type Supervisor struct {
	Plugins      Plugins
	React        func(context.Context, *plugin.Plugin, *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error)
	View         func() *state.View
	Proposer     Proposer
	Measurements Measurements
	Listener     Listener
	Runs         Runs
	Clock        func() time.Time
	PerMinute    int
	Logger       hclog.Logger

	BeginAdmission   func(context.Context) (Admission, error)
	PrepareAdmission func(context.Context, []*core.JobSpec)

	mu      sync.Mutex
	actions map[[2]string]uint64  // guarded by mu; by slot and kind
	lost    map[string]time.Time  // guarded by mu; by slot
	skipped map[string]skippedJob // guarded by mu; by slot: the last

	waiting sync.Map // from a slot to retrying, if its last actions met a temporary error; only its runner writes
}

// retrying is why an automation's call is being repeated.
type retrying struct {
	cause error
	since time.Time
}

// skippedJob is a job for which an automation fails.
type skippedJob struct {
	job   uint64
	cause error
	at    time.Time
}

// isolation implements Isolation.
type isolation struct {
	*Supervisor
	slot  string
	guest *plugin.Plugin
}

func (i isolation) Probe(ctx context.Context, request *abi.AutomationRequest) error {
	return i.guest.ProbeAutomation(ctx, request)
}

func (i isolation) Skipping(job uint64, cause error) {
	i.Logger.Warn("automation fails for one job, skipping its events", "plugin", i.slot, "job", job, "error", cause)
	i.guest.Reset()
	i.mu.Lock()
	defer i.mu.Unlock()
	lazymap.Set(&i.skipped, i.slot, skippedJob{job: job, cause: cause, at: i.Clock()})
}

// Run calls the automations until ctx is done, and then returns nil. It is a task of the leader.
func (s *Supervisor) Run(ctx context.Context) error {
	type running struct {
		guest *plugin.Plugin
		index uint64
		stop  func()
	}
	all := map[string]running{}
	defer func() {
		for _, r := range all {
			r.stop()
		}
	}()
	for ctx.Err() == nil {
		watchdog.Busy(ctx)
		changed, view := s.Plugins.Changed(), s.View()
		slots := slices.Collect(maps.Keys(all)) // a restore can remove one
		for _, slot := range view.PluginSlots(core.PluginAutomation) {
			slots = append(slots, slot.Name)
		}
		for _, slot := range slots {
			guest, activation, release := s.Plugins.Automation(slot)
			old, known := all[slot]
			if known && (old.guest != guest || old.index != activation.Index) {
				old.stop()
				delete(all, slot)
			} else if known {
				guest = nil
			}
			if guest == nil {
				release()
				continue
			}
			all[slot] = running{guest, activation.Index, s.start(ctx, slot, activation, guest, release)}
		}
		watchdog.Idle(ctx)
		select {
		case <-changed:
		case <-time.After(minTimer): // a plugin that is activated again stays loaded
		case <-ctx.Done():
		}
	}
	return nil
}

func (s *Supervisor) start(ctx context.Context, slot string, a core.Activation, guest *plugin.Plugin, release func()) (stop func()) {
	r := &Runner{
		Slot: slot, Activation: a, Inputs: guest.Manifest().Inputs, View: s.View, Proposer: s, Measurements: s.Measurements,
		Listener: s.Listener, PerMinute: s.PerMinute, Actions: func(kind string) { s.count(slot, kind) },
		Runs: s.Runs, BeginAdmission: s.BeginAdmission, Isolation: isolation{Supervisor: s, slot: slot, guest: guest},
		PrepareAdmission: s.PrepareAdmission,
	}
	r.React = func(ctx context.Context, request *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error) {
		answer, fault, err = s.React(ctx, guest, request)
		if open, ok := errors.AsType[*plugin.Fault](fault); ok && open.Kind == plugin.FaultOpen { // its events are kept
			return answer, nil, errSuspended
		}
		if fault != nil {
			s.Logger.Warn("automation failed, retrying", "plugin", a.Name, "plugin_version", a.Version, "error", fault)
		}
		return answer, fault, err
	}
	if slot == core.ShadowSlot {
		r.Shadow = func(finding core.ShadowFinding) { s.Plugins.NoteShadow(core.PluginAutomation, &a, finding) }
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer release()
		defer s.noteWait(slot, nil)
		watchdog.Beside(ctx, "automation "+slot, func(ctx context.Context) { s.drive(ctx, r) })
	}()
	return func() { cancel(); <-done }
}

var errSuspended = core.Errorf(core.Conflict, "its circuit breaker is open")

// drive steps a runner whenever the state changes or its time has come.
func (s *Supervisor) drive(ctx context.Context, r *Runner) {
	for before := s.Clock(); ; {
		changed, lost, now := s.View().Changed(), r.Lost, s.Clock()
		if clockStepped(before, now) {
			r.restartDeadlines(now)
		}
		before = now
		watchdog.Busy(ctx)
		isDue := !now.Before(r.notBefore)
		again, err := r.Step(ctx, now)
		watchdog.Idle(ctx)
		switch {
		case err != nil && ctx.Err() == nil && core.KindOf(err) != core.Conflict:
			if s.noteWait(r.Slot, err) {
				s.Logger.Warn("actions not committed, retrying", "plugin", r.Activation.Name, "error", err)
			}
		case isDue:
			s.noteWait(r.Slot, nil)
		}
		if r.Lost > lost {
			s.noteLost(r.Slot)
		}
		var due <-chan time.Time
		if !again.IsZero() {
			due = time.After(min(again.Sub(now), again.Sub(s.Clock()))) // the clock may have been set back meanwhile
		}
		if !retry.Sleep(ctx, pace) {
			return
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
			return
		}
	}
}

// Propose bounds the wait for a runner's command.
func (s *Supervisor) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return s.Proposer.Propose(ctx, command)
}

func (s *Supervisor) count(slot, kind string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lazymap.Set(&s.actions, [2]string{slot, kind}, s.actions[[2]string{slot, kind}]+1)
}

// noteWait records why an automation's actions wait, or with nil that they do not. It reports whether the cause is new.
func (s *Supervisor) noteWait(slot string, cause error) (isNew bool) {
	if cause == nil {
		s.waiting.Delete(slot)
		return false
	}
	stored, waited := s.waiting.LoadOrStore(slot, retrying{cause: cause, since: time.Now()})
	if !waited {
		return true
	}
	before := stored.(retrying)
	s.waiting.Store(slot, retrying{cause: cause, since: before.since})
	return core.CodeOf(cause) != core.CodeOf(before.cause) || core.KindOf(cause) != core.KindOf(before.cause)
}

// Waits describes the automations whose actions are being retried. It takes no lock.
func (s *Supervisor) Waits() (warnings []string) {
	for slot, stored := range s.waiting.Range {
		if wait := stored.(retrying); time.Since(wait.since) >= waitWarning {
			warnings = append(warnings, fmt.Sprintf("automation %s waits, and its actions are retried: %v", slot, wait.cause))
		}
	}
	slices.Sort(warnings)
	return warnings
}

func (s *Supervisor) noteLost(slot string) {
	s.Logger.Warn("automation has lost events", "plugin", slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	lazymap.Set(&s.lost, slot, s.Clock())
}

// Actions returns how many actions this controller has committed, by automation and kind.
func (s *Supervisor) Actions() map[[2]string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.actions)
}

// Warnings has those of the automations, and names the ones that have recently lost events.
func (s *Supervisor) Warnings() (warnings []string) {
	view := s.View()
	for _, slot := range view.ActiveSlots(core.PluginAutomation) {
		if cursor := view.EventCursor(slot.Name); cursor != nil && cursor.Warning != "" {
			warnings = append(warnings, fmt.Sprintf("automation %s: %s", slot.Name, cursor.Warning))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, slot := range slices.Sorted(maps.Keys(s.skipped)) {
		if last := s.skipped[slot]; s.Clock().Sub(last.at) < skippedWarning {
			warnings = append(warnings, fmt.Sprintf("automation %s fails for job %d, and has skipped its events: %v", slot, last.job, last.cause))
		}
	}
	for _, slot := range slices.Sorted(maps.Keys(s.lost)) {
		if s.Clock().Sub(s.lost[slot]) < lostWarning {
			warnings = append(warnings, fmt.Sprintf(
				"automation %s lost events, by falling more than %d behind or through a restore below feature level 6", slot, core.MaxAutomationEvents))
		}
	}
	return warnings
}
