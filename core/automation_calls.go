package core

import (
	"strings"
	"time"
)

// The commands that the core itself calls. No configuration can have a name that begins with "~".
const (
	RebootCommand = "reboot"
	MailCommand   = "~mail"   // mails Stdin to the owner of Job
	SignalCommand = "~signal" // sends Signal to Attempt of Job; Stdin is the scope
	EndCommand    = "~end"    // waits for Wait; until then the end of Job is held open, or its failed task awaits an answer
	CheckCommand  = "~check"  // runs the health checks of Nodes, for at most Wait. Feature level 8
)

// CommandCall is a run of a named command. Every leader starts the unfinished ones that it finds.
type CommandCall struct {
	ID      string // the idempotency key
	Slot    string // of the automation; empty: a reboot
	Command string
	Tag     string
	Stdin   string
	Retry   bool
	Nodes   string // host list
	OnNode  bool   // the agent of the one node in Nodes runs it
	Agent   string // of a reboot: the node's Agent when it was ordered
	Job     JobID

	// These are set from feature level 6.
	At      time.Time  // when it was queued or replayed, or when it ended
	Power   PowerState // the step that it carries out, for the nodes that are still in that step
	Split   bool       // each line of Stdin is a record
	Attempt uint32
	Signal  int32
	Wait    time.Duration

	Ended RunState // RunFailed or RunSkipped, in a record that is kept for replay
	Error string   // why it has ended
}

// Internal reports whether the core carries the call out, without a command of the configuration.
func (c *CommandCall) Internal() bool { return strings.HasPrefix(c.Command, "~") }

// RunState is how far a CommandCall is.
type RunState string

// The states of a run. A run that has succeeded is not kept.
const (
	RunWaiting  RunState = "waiting"
	RunRunning  RunState = "running"
	RunRetrying RunState = "retrying"
	RunFailed   RunState = "failed"
	RunSkipped  RunState = "skipped"
)

// The bounds on failed and skipped runs that are kept, of all automations. The oldest are dropped.
const (
	MaxEndedRuns     = MaxCommandCalls
	MaxEndedRunBytes = MaxCommandCallBytes
	EndedRunLifetime = 7 * 24 * time.Hour
)

// Run is a CommandCall with what the leader knows of it.
type Run struct {
	CommandCall
	State    RunState
	Failures uint32 // under this leader; Error has the last
}

// CommandOutcome is how a CommandCall ended.
type CommandOutcome struct {
	ID       string
	ExitCode int32  // -1: it did not exit by itself
	Error    string // empty if it succeeded
	Output   string

	Faults *NodeFaults // of a CheckCommand; nil: there are none
}

// FinishCalls records the outcomes of calls. Unknown IDs are ignored. Result: nil.
type FinishCalls struct{ Outcomes []CommandOutcome }

// The values of ControlRuns.Verb.
const (
	SkipRuns   = "skip"   // stops unfinished runs
	ReplayRuns = "replay" // queues failed and skipped runs again, and retries failing ones at once
	SplitRuns  = "split"  // replaces runs by two, each with half of the records
)

// ControlRuns changes runs. It ignores those that have succeeded meanwhile. If one cannot be replayed, it changes none.
// Result: nil.
type ControlRuns struct {
	Verb string
	IDs  []string
	By   string
}

func (FinishCalls) command() {}
func (ControlRuns) command() {}
