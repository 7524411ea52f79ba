// Package automation runs the automations on the leader. A Runner gives one plugin its events and commits its actions,
// a Supervisor keeps a runner for each active plugin, and an Executor runs the commands that actions have queued.
// Package simulation drives a Runner in simulated time.
package automation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	// minTimer is the least time between two timer calls, and between a failed call and the next.
	minTimer = time.Second

	// A position that only events without effect have advanced is committed after so many of them, or so long.
	lazyEvents = 4096
	lazyTime   = 10 * time.Second

	// maxQueued is how many unfinished commands keep an automation from being called. Failing ones do not count.
	maxQueued = 256
)

// Proposer is the write path.
type Proposer interface {
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// Measurements are the figures that agents send to the leader.
type Measurements interface {
	MeasureJob(job *core.Job) (at time.Time, cpu time.Duration, memoryBytes uint64, values map[string]float64)
	NodeValues(node string) map[string]float64
}

// Verdicts is a Measurements that also knows the last run of each health check.
type Verdicts interface {
	FailingChecks(node string) []string
}

// Results is a Verdicts that also knows what those runs have found, as health.Monitor does.
type Results interface {
	FailedRuns(node string) []core.CheckReport
	Suspended(*state.View) map[string]bool
}

// Listener knows how long this leader has been able to hear the nodes.
type Listener interface {
	// Listening returns that duration, and whether all nodes have been heard or have had the time to reconnect.
	Listening() (duration time.Duration, settled bool)
}

// Runs is what the leader knows of commands beyond the state.
type Runs interface {
	// Failing returns how many unfinished runs of an automation have failed.
	Failing(slot string) int
	// Began returns the last run that this leader has started for a power step of a node, and when.
	Began(node string) (id string, at time.Time)
}

// Runner calls one activation of an automation. Set the exported fields; only one goroutine may use it.
type Runner struct {
	Slot       string
	Activation core.Activation
	Inputs     []string // of its manifest
	// React calls the plugin, as plugin.Plugin.React does.
	React func(context.Context, *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error)

	View         func() *state.View
	Proposer     Proposer
	Measurements Measurements // may be nil
	Listener     Listener     // nil: the nodes are always heard
	Runs         Runs         // nil: commands begin when they are queued, and none is repeated
	Isolation    Isolation    // nil: a call that fails is repeated as it is
	PerMinute    int          // actions on jobs and nodes; 0: no limit

	BeginAdmission func(context.Context) (Admission, error) // nil: there are no admission rules
	// PrepareAdmission looks up the owners of jobs before BeginAdmission takes a lock. It may be nil.
	PrepareAdmission func(context.Context, []*core.JobSpec)

	// Shadow, if set, is told of the actions instead of the cluster. The plugin's state is then kept in memory.
	Shadow func(core.ShadowFinding)

	// Lost counts how often events were lost. Actions counts the proposed ones by kind; it may be nil.
	Lost    int
	Actions func(kind string)

	next      uint64    // the first event that the plugin has not seen
	committed uint64    // the replicated position
	known     bool      // those two are valid
	saved     time.Time // when they were last equal
	timer     time.Time // zero: none is asked for
	lastTimer time.Time
	notBefore time.Time // of the next call
	paid      time.Time // when the rate limit has allowed all actions so far

	listed    core.JobID // the last pending job of a list that continues
	timerHeld bool       // the leader has not heard the nodes yet
	missed    bool       // events are missing from the last request
	awaited   bool       // something waits until the events of the last request are committed, also those that it leaves out

	futureSteps map[string]futureStep // by node

	culprits   culprits
	idle       idleTimes
	budgets    dueBudgets
	data       plugindata.Reader
	shadowData *abi.Data
}

// Step makes at most one call. It returns when to step again if the view does not change; zero means never.
// After an error nothing is lost, and Step may be called again.
func (r *Runner) Step(ctx context.Context, now time.Time) (again time.Time, _ error) {
	view := r.View()
	cursor, slot := view.EventCursor(r.Slot), view.PluginSlot(core.PluginAutomation, r.Slot)
	if cursor == nil || slot.Active.Index != r.Activation.Index {
		return time.Time{}, nil
	}
	if !r.known || cursor.Next != r.committed {
		r.next, r.committed, r.known, r.saved, r.timer = cursor.Next, cursor.Next, true, now, now
		r.idle.begin(now)
	}
	r.followListener(now)
	if now.Before(r.notBefore) {
		return r.notBefore, nil
	}
	if r.mustPause(view) {
		return now.Add(minTimer), nil // a run that fails changes no view
	}
	request, next := r.request(view, now)
	var answer abi.AutomationAnswer
	if hasNews(request) {
		var fault, err error
		shown := r.culprits.hide(request, now)
		if answer, fault, err = r.React(ctx, shown); fault != nil || err != nil {
			r.culprits.noteFailure(ctx, r.Isolation, shown, now)
			if r.notBefore = now.Add(minTimer); r.Shadow != nil && fault != nil {
				r.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "its call", Reason: fault.Error()})
			}
			return r.notBefore, err
		}
		if ctx.Err() != nil { // the call's writes may be missing
			return time.Time{}, ctx.Err()
		}
	}
	if err := r.commit(ctx, view, request, &answer, next, now); err != nil {
		r.known, r.notBefore = false, now.Add(minTimer)
		return r.notBefore, err
	}
	r.budgets.seen(request.Budgets)
	r.culprits.noteSuccess(request)
	return r.schedule(request, &answer, now), nil
}

// followListener keeps deadlines from running while no leader can hear the nodes. The times from which an automation
// counts start again, and its timer waits until the nodes have reported their state.
func (r *Runner) followListener(now time.Time) {
	observed := []string{abi.InputNodes, abi.InputNodeEvents, abi.InputHealth, abi.InputMeasured}
	if r.Listener == nil || !slices.ContainsFunc(observed, r.reads) {
		return
	}
	duration, settled := r.Listener.Listening()
	if since := now.Add(-duration); since.After(r.idle.began) {
		r.idle.began = since
	}
	r.timerHeld = !settled
}

// mustPause reports whether the automation has too many unfinished commands. Its events wait meanwhile. A call that
// might not fit in the state is not made, because the refusal of its commands would lose their input.
func (r *Runner) mustPause(view *state.View) bool {
	if view.HasForeignAnnotations(r.Activation.Name) { // it would take them for its own
		return true
	}
	count, size, failing, checks := 0, 0, 0, 0
	for call := range view.CommandCalls() {
		if call.Slot == r.Slot && call.Command != core.EndCommand {
			count, size = count+1, size+len(call.Stdin)
		}
		if call.Slot == r.Slot && call.Command == core.CheckCommand { // the results of others must not wait for it
			checks++
		}
	}
	if r.Runs != nil {
		failing = r.Runs.Failing(r.Slot)
	}
	return count-failing-checks >= maxQueued || count+abi.MaxActions > core.MaxCommandCalls || size+abi.MaxAnswerBytes > core.MaxCommandCallBytes
}

// commit proposes a call's effects together with the position after its events.
func (r *Runner) commit(
	ctx context.Context, view *state.View, request *abi.AutomationRequest, answer *abi.AutomationAnswer, next uint64, now time.Time,
) error {
	command := core.ApplyActions{Slot: r.Slot, Activation: r.Activation.Index, From: r.committed, To: next}
	answer.Actions = withoutIdleWarnings(view, r.Slot, answer.Actions)
	for i := range answer.Actions {
		command.Actions = append(command.Actions, actionOf(&answer.Actions[i]))
	}
	if r.Shadow == nil {
		command.State = plugindata.Changes(view, r.Activation.Name, request.Data.Changes())
	} else {
		r.tellShadow(command.Actions)
		if command.Actions = nil; request.Data != nil {
			r.shadowData = request.Data
		}
	}
	if r.next == r.committed {
		r.saved = now
	}
	overdue := next-r.committed >= lazyEvents || next > r.committed && now.Sub(r.saved) >= lazyTime
	holdsStart := next > r.committed && r.Shadow == nil && slices.Contains(r.Activation.Grants, abi.GrantHoldStart)
	awaited := r.awaited || holdsStart
	if len(command.Actions)+len(command.State) > 0 || overdue || request.Behind || awaited {
		end, err := r.draft(ctx, &command, answer.Actions, now)
		if err != nil {
			return err
		}
		defer end()
		if _, err := r.Proposer.Propose(ctx, command); err != nil {
			return err
		}
		r.committed = next
	}
	r.next = next
	r.pay(command.Actions, now)
	return nil
}

// withoutIdleWarnings keeps only an answer's last warning, and only if it differs from the present one.
func withoutIdleWarnings(view *state.View, slot string, actions []abi.Action) []abi.Action {
	var kept []abi.Action
	var warning *abi.Action
	for i := range actions {
		if actions[i].Kind == abi.ActionWarn {
			warning = &actions[i]
		} else {
			kept = append(kept, actions[i])
		}
	}
	if warning != nil && warning.Reason != view.EventCursor(slot).Warning {
		kept = append(kept, *warning)
	}
	return kept
}

func (r *Runner) tellShadow(actions []core.Action) {
	for _, a := range actions {
		finding := core.ShadowFinding{Outcome: a.Kind, Reason: a.Reason}
		a.Reason = ""
		finding.Subject = cmp.Or(a.Describe(), "for the cluster") // a finding without one is only counted
		if slices.ContainsFunc(a.Grants(), func(grant string) bool { return !slices.Contains(r.Activation.Grants, grant) }) {
			finding.Outcome += " (not granted)"
		}
		r.Shadow(finding)
	}
}

// pay delays the next call until the rate limit has allowed the actions. Unused time counts for up to a minute.
// Commands, allowances, checks, verdicts and held ends are free: the queue bounds the first, and the others follow the jobs that end.
func (r *Runner) pay(actions []core.Action, now time.Time) {
	if earliest := now.Add(-time.Minute); r.paid.Before(earliest) {
		r.paid = earliest
	}
	for i := range actions {
		kind := actions[i].Kind
		if r.Actions != nil {
			r.Actions(kind)
		}
		free := kind == core.ActionRun || kind == core.ActionAllow || kind == core.ActionHoldEnd || kind == core.ActionCheck
		isVerdictOnly := kind == core.ActionBlame && len(actions[i].Nodes) == 0
		if r.PerMinute > 0 && !free && !isVerdictOnly {
			r.paid = r.paid.Add(time.Minute / time.Duration(r.PerMinute))
		}
	}
	r.notBefore = r.paid
}

// schedule sets the timer, and returns when the next step is due.
func (r *Runner) schedule(request *abi.AutomationRequest, answer *abi.AutomationAnswer, now time.Time) time.Time {
	if r.missed {
		r.Lost++
	}
	if request.Timer {
		r.timer, r.lastTimer, r.listed = time.Time{}, now, 0
	}
	if request.MorePending {
		r.listed = core.JobID(request.Pending[len(request.Pending)-1].ID)
		answer.Wake(now.UnixMilli())
	}
	if answer.WakeAt != 0 {
		r.timer = earlier(r.timer, time.UnixMilli(max(answer.WakeAt, r.lastTimer.Add(minTimer).UnixMilli())))
	}
	switch {
	case request.More, len(r.budgets.keys) > 0:
		return now
	case r.timerHeld:
		return now.Add(minTimer)
	case r.next > r.committed:
		return earlier(r.timer, r.saved.Add(lazyTime))
	}
	return r.timer
}

// earlier returns the earlier of two times, of which the first may be zero for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

func actionOf(a *abi.Action) core.Action {
	return core.Action{
		Kind: a.Kind, Reason: a.Reason, Tag: a.Tag, Job: core.JobID(a.Job), Attempt: a.Attempt, Key: a.Key, Value: a.Value,
		Ahead: a.Ahead, KeepSeconds: a.KeepSeconds, Nodes: a.Nodes, Power: core.PowerState(a.Power),
		Command: a.Command, Stdin: a.Stdin, OnNode: a.OnNode, Retry: a.Retry,
		Account: a.Account, Resource: a.Resource, Seconds: a.Seconds, Remove: a.Remove, Holder: a.Holder, Reservation: a.Reservation,
		Signal: a.Signal, Scope: a.Scope, Undrain: a.Undrain, Split: a.Split, Cause: a.Cause,
	}
}
