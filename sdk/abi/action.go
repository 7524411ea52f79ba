package abi

// The kinds of Action. Each requires the grant GrantActionPrefix + kind, except ActionRun and ActionWarn.
const (
	ActionCancel   = "cancel"   // Job
	ActionRequeue  = "requeue"  // Job, Ahead, KeepSeconds
	ActionHold     = "hold"     // Job
	ActionRelease  = "release"  // Job
	ActionNotify   = "notify"   // Job: Reason goes to its owner
	ActionAnnotate = "annotate" // Job, Key, Value
	ActionDrain    = "drain"    // Nodes
	ActionResume   = "resume"   // Nodes that this automation has drained
	ActionPower    = "power"    // Nodes, Power, and optionally a command for those whose state changes
	ActionReboot   = "reboot"   // Nodes, once they are idle; they accept no jobs until then
	ActionAllow    = "allow"    // Account or Holder, Resource, and Seconds or Remove
	ActionRun      = "run"      // Command, Stdin, Nodes, OnNode, Retry, Split

	// Since ABI 1.5.
	ActionUpdate          = "update"           // Job, Set
	ActionSignal          = "signal"           // Job, Signal, Scope
	ActionSuspend         = "suspend"          // Job
	ActionResumeJob       = "resume_job"       // Job that this automation has suspended
	ActionSubmit          = "submit"           // Job to copy, or User; Set; Key and Value annotate the new job
	ActionRequeueFinished = "requeue_finished" // Job
	ActionHoldEnd         = "hold_end"         // Job, Seconds: see EventEnding
	ActionWarn            = "warn"             // Reason is shown by "rowel status" until the next; empty: none

	// ActionEndReservation deletes the advance reservation Reservation, as scontrol does. It is refused while a job runs
	// in it. Since ABI 1.7.
	ActionEndReservation = "end_reservation"

	// ActionCheck runs the health checks of Nodes now, or without Nodes those of all nodes of Job. EventChecked follows
	// within Seconds. If this automation holds the end of Job open, it stays so until then. Since ABI 1.7.
	ActionCheck = "check"

	// ActionBlame makes the end of Job, which this automation holds open, a NODE_FAIL of the first of Nodes, with a Cause.
	// ActionRequeue may follow. Since ABI 1.7.
	//
	// Since ABI 1.8, Job may be running. It is then stopped and requeued, which also requires the grant of ActionRequeue.
	// Without Nodes and Cause, the action blames no node, and "rowel explain" gives Reason as the verdict.
	ActionBlame = "blame"
)

// The values of Action.Scope. Without one, the job's steps get the signal.
const (
	ScopeScript = "script" // only the batch script, like scancel --batch
	ScopeAll    = "all"    // like scancel --full
)

// MaxEndSeconds bounds how long automations can hold a job's end open.
const MaxEndSeconds = 3600

// DefaultCheckSeconds is how long ActionCheck waits for nodes if it has no Seconds.
const DefaultCheckSeconds = 120

// MaxCauseBytes bounds Action.Cause.
const MaxCauseBytes = 64

// GrantedActions returns the kinds of action that need a grant of their own.
func GrantedActions() []string {
	return []string{
		ActionCancel, ActionRequeue, ActionHold, ActionRelease, ActionNotify, ActionAnnotate, ActionDrain, ActionResume,
		ActionPower, ActionReboot, ActionAllow, ActionUpdate, ActionSignal, ActionSuspend, ActionResumeJob, ActionSubmit,
		ActionRequeueFinished, ActionHoldEnd, ActionEndReservation, ActionCheck, ActionBlame,
	}
}

// The prefixes of an automation's grants, besides GrantCommandPrefix for a command of the controllers.
const (
	GrantActionPrefix      = "action:"
	GrantNodeCommandPrefix = "node-command:" // a command of the agents
)

// The limits of one answer.
const (
	MaxActions     = 1024
	MaxAnswerBytes = 1 << 20
	MaxTagBytes    = 128
)

// AutomationAnswer is the result of one call. Its actions and the call's state changes take effect together.
type AutomationAnswer struct {
	Actions []Action `json:"actions,omitempty"`

	// WakeAt asks for a call with Timer, in Unix milliseconds. The earliest time since the last such call counts.
	WakeAt int64 `json:"wake_at,omitempty"`
}

// Action is one proposal of an automation. One that no longer applies is refused, and the others still take effect.
type Action struct {
	Kind   string `json:"kind"`
	Reason string `json:"reason,omitempty"` // one sentence, for the audit log and for users; required except to run, allow, check and warn
	Tag    string `json:"tag,omitempty"`    // returned in EventResult and EventRefused

	Job     uint64 `json:"job,omitempty"`
	Attempt uint32 `json:"attempt,omitempty"` // refuse if the job has started again since; 0: any
	Key     string `json:"key,omitempty"`     // sets the hint PLUGIN.KEY
	Value   string `json:"value,omitempty"`   // empty: removes it

	Ahead       bool   `json:"ahead,omitempty"`        // the job is first in its tier until it starts again
	KeepSeconds uint32 `json:"keep_seconds,omitempty"` // for so long, no other job starts on its healthy nodes

	Nodes []string `json:"nodes,omitempty"`
	Power string   `json:"power,omitempty"` // PoweringDown, PoweredDown or PoweringUp; since ABI 1.7 also PowerDown, an order as an operator's

	Command string `json:"command,omitempty"` // a name; the host list of Nodes is its last argument
	Stdin   string `json:"stdin,omitempty"`
	OnNode  bool   `json:"on_node,omitempty"` // the agent of each of Nodes runs it, without the argument
	Retry   bool   `json:"retry,omitempty"`   // repeat it until it exits with 0

	Account  string `json:"account,omitempty"`
	Resource string `json:"resource,omitempty"`
	Seconds  int64  `json:"seconds,omitempty"` // added to Allowance.Left, which starts at 0; to check or to hold an end, up to 3600
	Remove   bool   `json:"remove,omitempty"`

	// Since ABI 1.5.
	Set     *Amendment `json:"set,omitempty"`
	User    string     `json:"user,omitempty"`   // the owner of a new job; not root
	Signal  int32      `json:"signal,omitempty"` // from 1 to 64
	Scope   string     `json:"scope,omitempty"`
	Undrain bool       `json:"undrain,omitempty"` // PoweringDown also ends any drain, also an operator's; requires ActionResume's grant
	Split   bool       `json:"split,omitempty"`   // with Retry: each line of Stdin is a record, so a failing run can be halved
	Holder  string     `json:"holder,omitempty"`  // in place of Account: of a Budget; audited only if refused

	// WithPrevious joins the action to the one before it: if either is refused, both are. Since ABI 1.6.
	WithPrevious bool `json:"with_previous,omitempty"`

	Reservation string `json:"reservation,omitempty"` // a name; since ABI 1.7
	Cause       string `json:"cause,omitempty"`       // a word by which reports group failures; since ABI 1.7
}

// Wake asks for a timer call no later than at.
func (a *AutomationAnswer) Wake(at int64) {
	if a.WakeAt == 0 || at < a.WakeAt {
		a.WakeAt = at
	}
}

// Do adds an action.
func (a *AutomationAnswer) Do(action Action) { a.Actions = append(a.Actions, action) }
