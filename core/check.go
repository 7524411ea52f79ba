package core

import (
	"slices"
	"time"
)

// Routine is the schedule of a health check: when and where it runs, and how many consecutive verdicts change
// a node's state. Zero fields select the defaults.
type Routine struct {
	Interval     Duration `json:"interval,omitempty"`      // time between runs, in whole seconds; default: 1m, or 24h if when is "idle"
	FailAfter    uint32   `json:"fail_after,omitempty"`    // consecutive unhealthy results that take a node out of service; default: 3
	RecoverAfter uint32   `json:"recover_after,omitempty"` // consecutive healthy results that return it to service; default: 3
	When         string   `json:"when,omitempty"`          // "idle": run with exclusive use of an idle node; default: at any time
	On           string   `json:"on,omitempty"`            // "leader": run on the leader; default: on each node

	MaxUnavailable uint32 `json:"max_unavailable,omitempty"` // idle nodes that the check may occupy at once; default: 1

	Partitions string `json:"partitions,omitempty"` // only nodes of these comma-separated partitions; default: all
	Select     string `json:"select,omitempty"`     // only nodes that also have these labels or features; default: all

	// These require feature level 9.
	Severity  string `json:"severity,omitempty"`  // "broken" or "closed": what a failure means; default: the check says
	Probation bool   `json:"probation,omitempty"` // the check only warns about a node until it has passed there once
}

// The values of Routine.Severity.
const (
	SeverityBroken = "broken" // an automation may evict the node's jobs and reboot it
	SeverityClosed = "closed" // the node only accepts no new jobs
)

// OnlyCloses reports whether a failure only closes a node, given the check's own word on that.
func (r Routine) OnlyCloses(checkSays bool) bool {
	return r.Severity == SeverityClosed || (r.Severity == "" && checkSays)
}

// The non-default values of Routine.When and Routine.On.
const (
	CheckIdle     = "idle"   // run only on an idle node, which accepts no jobs meanwhile
	CheckOnLeader = "leader" // run on the leader, with the agents' measurements
)

// MaxCheckInterval is the longest allowed Routine.Interval.
const MaxCheckInterval = 30 * 24 * time.Hour

// WithDefaults returns the schedule with all defaults filled in.
func (r Routine) WithDefaults() Routine {
	if r.Interval == 0 {
		r.Interval = Duration(time.Minute)
		if r.When == CheckIdle {
			r.Interval = Duration(24 * time.Hour)
		}
	}
	for _, n := range []*uint32{&r.FailAfter, &r.RecoverAfter} {
		if *n == 0 {
			*n = 3
		}
	}
	r.MaxUnavailable = max(r.MaxUnavailable, 1)
	return r
}

// Validate returns an Invalid error if the schedule is not valid.
func (r Routine) Validate() error {
	interval := time.Duration(r.Interval)
	switch {
	case interval < 0 || interval%time.Second != 0 || interval > MaxCheckInterval:
		return Refuse(Invalid, "check_interval_invalid", Duration(MaxCheckInterval), r.Interval)
	case r.When != "" && r.When != CheckIdle:
		return Refuse(Invalid, "check_condition_invalid", r.When, CheckIdle)
	case r.On != "" && r.On != CheckOnLeader:
		return Refuse(Invalid, "check_location_invalid", r.On, CheckOnLeader)
	case r.Severity != "" && r.Severity != SeverityBroken && r.Severity != SeverityClosed:
		return Refuse(Invalid, "check_severity_invalid", r.Severity, SeverityBroken, SeverityClosed)
	case r.When == CheckIdle && r.On == CheckOnLeader:
		return Refuse(Invalid, "leader_check_needs_idle")
	case r.MaxUnavailable != 0 && r.When != CheckIdle:
		return Refuse(Invalid, "max_unavailable_needs_idle", CheckIdle)
	}
	selector, err := parseConstraintAt(r.Select, 0) // Validate does not know the level
	if err != nil {
		return Refuse(Invalid, "selector_invalid", err)
	}
	if len(selector.Counted) > 0 || len(selector.Options) > 1 {
		return Refuse(Invalid, "selector_operator_invalid", r.Select)
	}
	return nil
}

// Verdict is a health check's result for a node. It is empty if the check itself failed and the node keeps
// its state.
type Verdict string

// The verdicts: healthy (fit) and unhealthy (unfit).
const (
	VerdictFit   Verdict = "fit"
	VerdictUnfit Verdict = "unfit"
)

// CheckReport is the latest result of one health check for one node. The process that runs the check and the
// leader hold it; it is not replicated.
type CheckReport struct {
	Check   string
	Index   uint64 // log index of the activation that ran
	Verdict Verdict
	Reason  string // why the node is unhealthy
	Closed  bool   // the check does not find it broken
	Fault   string // why the check itself failed or cannot run
	InARow  uint32 // consecutive runs with this verdict
	At      time.Time
	Took    time.Duration
	Claim   uint64 // index of the Claim under which it ran; 0: none

	Values *CheckValues // nil: it published none
}

// CountFrom sets InARow from the previous report, which is the zero value if there is none.
func (r *CheckReport) CountFrom(before CheckReport) {
	r.InARow = 1
	if before.Index == r.Index && before.Verdict == r.Verdict && before.Closed == r.Closed {
		r.InARow = before.InARow + 1
	}
}

// Objection records that a health check found a node unhealthy.
type Objection struct {
	Check  string
	Reason string
	At     time.Time
	Closed bool // the check does not find it broken; see Routine.OnlyCloses. Feature level 9
}

// Claim reserves an idle node for a health check.
type Claim struct {
	Check string // empty: the node is not claimed
	At    time.Time
	Index uint64 // log index of the claim, which identifies it
}

// JudgeNodes applies the verdicts of health checks. Verdicts of inactive checks are ignored. Result: nil.
type JudgeNodes struct{ Judgements []Judgement }

// Judgement is one health check's change to one node.
type Judgement struct {
	Node    string
	Check   string
	Verdict Verdict // fit: removes the check's objection
	Reason  string  // why the node is unhealthy
	Release bool    // ends the check's claim on the node

	// These require feature level 9.
	Closed bool // as in Objection
	Passed bool // ends the check's probation on the node
}

// ClaimNodes claims the idle nodes of a list for a CheckIdle check, until the check holds
// Routine.MaxUnavailable nodes in total. They accept no jobs until they are released. Result: nil.
type ClaimNodes struct {
	Check string
	Nodes []string
}

func (JudgeNodes) command() {}
func (ClaimNodes) command() {}

// OnProbation reports whether the failures of an active check only warn about the node.
func (n *Node) OnProbation(check *Activation) bool {
	return check.Routine.Probation && !slices.Contains(n.PassedChecks, check.Name)
}

// Objection returns a health check's objection to the node, or nil.
func (n *Node) Objection(check string) *Objection {
	at := slices.IndexFunc(n.Objections, func(o Objection) bool { return o.Check == check })
	if at < 0 {
		return nil
	}
	return &n.Objections[at]
}
