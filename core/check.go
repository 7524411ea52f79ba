package core

import (
	"slices"
	"time"
)

// Routine is the schedule of a health check: when and where it runs, and how many consecutive verdicts change
// a node's state. Zero fields select the defaults.
type Routine struct {
	Interval     Duration `json:"interval,omitempty"`      // whole seconds; 0: a minute, or a day where When is CheckIdle
	FailAfter    uint32   `json:"fail_after,omitempty"`    // consecutive failures that drain the node; 0: 3
	RecoverAfter uint32   `json:"recover_after,omitempty"` // consecutive passes that resume it; 0: 3
	When         string   `json:"when,omitempty"`          // CheckIdle; empty: also on busy nodes
	On           string   `json:"on,omitempty"`            // CheckOnLeader; empty: on the node

	// MaxUnavailable is how many idle nodes a CheckIdle check may claim at a time; 0: 1.
	MaxUnavailable uint32 `json:"max_unavailable,omitempty"`

	// Partitions and Select are the check's scope. A node must match both; empty matches every node.
	Partitions string `json:"partitions,omitempty"` // comma-separated names
	Select     string `json:"select,omitempty"`     // labels and features, as in Partition.Select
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
		return Errorf(Invalid, "a check is asked every 1s to %s, in whole seconds, not every %s", Duration(MaxCheckInterval), r.Interval)
	case r.When != "" && r.When != CheckIdle:
		return Errorf(Invalid, "a check cannot be asked when %.40q: leave it out, or write %q", r.When, CheckIdle)
	case r.On != "" && r.On != CheckOnLeader:
		return Errorf(Invalid, "a check cannot be asked on %.40q: leave it out, or write %q", r.On, CheckOnLeader)
	case r.When == CheckIdle && r.On == CheckOnLeader:
		return Errorf(Invalid, "a check on the leader needs no idle node")
	case r.MaxUnavailable != 0 && r.When != CheckIdle:
		return Errorf(Invalid, "max_unavailable is for checks that are asked when %q", CheckIdle)
	}
	selector, err := ParseConstraint(r.Select)
	if err != nil {
		return Errorf(Invalid, "invalid label selector: %w", err)
	}
	if len(selector.Counted) > 0 || len(selector.Options) > 1 {
		return Errorf(Invalid, "invalid label selector %.200q: combine labels with & and | only", r.Select)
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
	Fault   string // why the check itself failed or cannot run
	InARow  uint32 // consecutive runs with this verdict
	At      time.Time
	Took    time.Duration
	Claim   uint64 // index of the Claim under which it ran; 0: none
}

// CountFrom sets InARow from the previous report, which is the zero value if there is none.
func (r *CheckReport) CountFrom(before CheckReport) {
	r.InARow = 1
	if before.Index == r.Index && before.Verdict == r.Verdict {
		r.InARow = before.InARow + 1
	}
}

// Objection records that a health check found a node unhealthy.
type Objection struct {
	Check  string
	Reason string
	At     time.Time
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
}

// ClaimNodes claims the idle nodes of a list for a CheckIdle check, until the check holds
// Routine.MaxUnavailable nodes in total. They accept no jobs until they are released. Result: nil.
type ClaimNodes struct {
	Check string
	Nodes []string
}

func (JudgeNodes) command() {}
func (ClaimNodes) command() {}

// Objection returns a health check's objection to the node, or nil.
func (n *Node) Objection(check string) *Objection {
	at := slices.IndexFunc(n.Objections, func(o Objection) bool { return o.Check == check })
	if at < 0 {
		return nil
	}
	return &n.Objections[at]
}
