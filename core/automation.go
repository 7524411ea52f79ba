package core

import (
	"fmt"
	"strings"
	"time"
)

// The bounds on what the state keeps for automations.
const (
	MaxAutomationEvents = 100_000  // that some automation has not consumed; older ones are dropped
	MaxCommandCalls     = 20_000   // unfinished, of one automation
	MaxCommandCallBytes = 16 << 20 // of their standard input

	MaxCommandOutputBytes = 4 << 10 // of a command's standard output in its event
)

// PluginUserPrefix precedes an automation's name wherever the state names the user who did something.
const PluginUserPrefix = "plugin:"

// AutomationEvent is one change that automations are told of.
type AutomationEvent struct {
	Kind    string
	Job     JobID
	Attempt uint32
	Node    string
	Check   string
	Reason  string
	Coded   Message // Reason as a code, from feature level 6

	// Of a result or a refusal, which only one automation gets.
	Slot     string
	Tag      string
	Nodes    string // host list
	ExitCode int32
	Output   string

	// Split marks the end of an attempt as NODE_FAIL, and the second end that a late result gives it. RunSeconds is
	// then the part of its run time that this event adds. They are set from feature level 6.
	Split      bool
	RunSeconds uint64

	// Of EventUsageReset; see ResetUsage.
	Holder  string
	Seconds Budget

	Faults *NodeFaults // of EventChecked
}

// AwaitsAnswer reports whether something waits until the event's automation has seen it.
func (e *AutomationEvent) AwaitsAnswer() bool {
	return e.Kind == EventEnding || e.Kind == EventChecked || e.Kind == EventTaskFailed
}

// The kinds of AutomationEvent. Package sdk/abi repeats and describes those that plugins see.
const (
	EventSubmitted = "submitted"
	EventStarted   = "started"
	EventRequeued  = "requeued"
	EventEnded     = "ended"
	EventNodeUp    = "node_up"
	EventNodeDown  = "node_down"
	EventDrained   = "drained"
	EventResumed   = "resumed"
	EventPower     = "power"
	EventWanted    = "wanted"
	EventUnhealthy = "unhealthy"
	EventHealthy   = "healthy"
	EventResult    = "result"
	EventRefused   = "refused"
	EventEnding    = "ending"
	EventLost      = "lost"     // stands for those that a restore has discarded
	EventRestored  = "restored" // the state was replaced, and no event was lost

	EventUsageReset = "usage_reset"
	EventChecked    = "checked"
	EventTaskFailed = "task_failed"
)

// EventBatch holds consecutive events of one log entry.
type EventBatch struct {
	First  uint64 // the number of its first event
	Index  uint64
	At     time.Time
	Events []AutomationEvent
}

// End returns the number of the event after the batch.
func (b *EventBatch) End() uint64 { return b.First + uint64(len(b.Events)) }

// EventCursor is an active automation's position in the events.
type EventCursor struct {
	Slot string
	Next uint64 // the first event that has not taken effect

	Warning string // of its last ActionWarn
}

// The kinds of Action.
const (
	ActionCancel   = "cancel"
	ActionRequeue  = "requeue"
	ActionHold     = "hold"
	ActionRelease  = "release"
	ActionNotify   = "notify"
	ActionAnnotate = "annotate"
	ActionDrain    = "drain"
	ActionResume   = "resume"
	ActionPower    = "power"
	ActionReboot   = "reboot"
	ActionAllow    = "allow"
	ActionRun      = "run"

	ActionUpdate          = "update"
	ActionSignal          = "signal"
	ActionSuspend         = "suspend"
	ActionResumeJob       = "resume_job"
	ActionSubmit          = "submit"
	ActionRequeueFinished = "requeue_finished"
	ActionHoldEnd         = "hold_end"
	ActionWarn            = "warn"

	ActionEndReservation = "end_reservation"
	ActionCheck          = "check"
	ActionBlame          = "blame"
)

// Action is one proposal of an automation. abi.Action describes the fields.
type Action struct {
	Kind, Reason, Tag string

	Job         JobID
	Attempt     uint32
	Key, Value  string
	Ahead       bool
	KeepSeconds uint32

	Nodes []string
	Power PowerState

	Command, Stdin string
	OnNode, Retry  bool

	Account, Resource string
	Seconds           int64
	Remove            bool
	Holder            string

	Reservation, Cause string // require feature level 8

	Signal         int32
	Scope          string
	Undrain, Split bool

	// The leader drafts an update or a submission as it does an operator's, and sets one of these.
	Update  *UpdateJobs
	Submit  *Submission
	Refusal Message
}

// Grants returns the grants that the action requires.
func (a *Action) Grants() (grants []string) {
	if a.Kind != ActionRun && a.Kind != ActionWarn {
		grants = append(grants, "action:"+a.Kind)
	}
	if a.Undrain {
		grants = append(grants, "action:"+ActionResume)
	}
	if a.OnNode {
		grants = append(grants, "node-command:"+a.Command)
	} else if a.Command != "" || a.Kind == ActionRun {
		grants = append(grants, "command:"+a.Command)
	}
	return grants
}

// SelectionOf returns the selection of the one record that an action is about.
func SelectionOf(job *Job) JobSelection {
	ref := JobRef{ID: job.ID}
	if job.ArrayID == job.ID && !job.ArrayMaster() { // the last element, not its whole array
		ref.Index = new(job.ArrayIndex)
	}
	if job.HetLeader() == job.ID { // likewise
		ref.Offset = new(uint32(0))
	}
	return JobSelection{Refs: []JobRef{ref}}
}

// Describe names the action's target and gives its reason.
func (a *Action) Describe() string {
	var parts []string
	add := func(set bool, format string, args ...any) {
		if set {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(a.Job != 0, "job %d", a.Job)
	add(len(a.Nodes) > 0, "node %.100s", FoldHosts(a.Nodes))
	add(a.Power != "", "%s", a.Power)
	add(a.Signal != 0, "signal=%d", a.Signal)
	add(a.Command != "", "command %s", a.Command)
	add(a.Account != "", "account %s, %s %+d s", a.Account, a.Resource, a.Seconds)
	add(a.Holder != "", "%.255s/%.255s", a.Holder, a.Resource)
	add(a.Reservation != "", "%s", a.Reservation)
	add(a.Reason != "", "%s", a.Reason)
	return strings.Join(parts, ": ")
}

// ApplyActions commits one call of an automation: its actions, its state changes and its position, or none of them.
// It is a Conflict unless the activation and the position are still those that the call saw. Result: nil.
type ApplyActions struct {
	Slot       string
	Activation uint64 // its index
	From, To   uint64 // EventCursor.Next before and after
	State      []StateChange
	Actions    []Action
}

// Allowance is the resource-seconds that the jobs of an account and its sub-accounts may still reserve. An automation
// sets it, and each start takes the job's size times its time limit.
type Allowance struct {
	Account  string
	Resource string // cpu, gpu or billing
	Slot     string
	Left     int64

	// Holder replaces Account in the allowance of a budget in the specification. Its jobs may then reserve Left plus
	// Budget, which is never stored, so a changed budget holds at once. They wait while it has no Slot.
	Holder string
	Budget int64
}

// Recovery is what a job that was requeued after a fault is owed until it starts again.
type Recovery struct {
	Nodes    string    // host list of its last attempt
	Until    time.Time // jobs behind it do not start on those nodes before
	Priority uint32    // if it was moved ahead of the queue, the priority that it had; else 0
}

// HeldEnd marks a COMPLETING job that has exited, while automations decide about its end.
type HeldEnd struct {
	Since    time.Time
	ExitedAt time.Time     // as its agent has reported
	Ran      time.Duration // likewise
}

// EndHeld reports whether automations hold the job's end open.
func (j *Job) EndHeld() bool { return j.Pause != nil && !j.Pause.End.Since.IsZero() }

// AsEnded returns a copy of a job whose end is held open, with the state and the time of its exit.
func (j *Job) AsEnded() *Job {
	ended := *j
	ended.State, ended.EndedAt = j.Result, j.Paused().End.ExitedAt
	return &ended
}

func (ApplyActions) command() {}
