package core

import (
	"slices"
	"time"
)

// Routine is when and where a check is asked, and how often in a row it must say the same
// before that counts. What is zero has the default.
type Routine struct {
	Interval     Duration `json:"interval,omitempty"`      // whole seconds; 0: a minute, or a day where When is CheckIdle
	FailAfter    uint32   `json:"fail_after,omitempty"`    // times unfit, until the node takes no more jobs; 0: 3
	RecoverAfter uint32   `json:"recover_after,omitempty"` // times fit, until it takes them again; 0: 3
	When         string   `json:"when,omitempty"`          // CheckIdle; empty: whatever the node does
	On           string   `json:"on,omitempty"`            // CheckOnLeader; empty: on the node

	// MaxUnavailable is how many nodes a check that wants idle ones has to itself at a time; 0: 1.
	MaxUnavailable uint32 `json:"max_unavailable,omitempty"`

	// Partitions and Select are the check's scope. A node must match both; empty matches every node.
	Partitions string `json:"partitions,omitempty"` // comma-separated names
	Select     string `json:"select,omitempty"`     // labels and features, as in Partition.Select
}

// What a Routine can say beside its defaults.
const (
	CheckIdle     = "idle"   // only while the node runs no job, and takes none meanwhile
	CheckOnLeader = "leader" // asked by the leading controller, about what agents have measured
)

// MaxCheckInterval is the longest time between two answers of a check.
const MaxCheckInterval = 30 * 24 * time.Hour

// WithDefaults returns the routine with every default written out.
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

// Validate returns an Invalid error for a routine that cannot be kept.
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

// Verdict is what a check says of a node. Empty is none: the check failed, and the node
// stays as it was.
type Verdict string

// The verdicts.
const (
	VerdictFit   Verdict = "fit"
	VerdictUnfit Verdict = "unfit"
)

// CheckReport is the last word of one check about one node. Who asks the check has it, and
// the leader; it is not in the replicated state.
type CheckReport struct {
	Check   string
	Index   uint64 // of the activation that was asked
	Verdict Verdict
	Reason  string // of an unfit node
	Fault   string // why the check itself failed, where its on_failure decided or it cannot be asked
	InARow  uint32 // how often it has said so now
	At      time.Time
	Took    time.Duration
	Claim   uint64 // under which it had the node to itself; 0: it had not
}

// CountFrom counts how often the check has given its verdict in a row. before is the report
// before this one, the zero value if there is none.
func (r *CheckReport) CountFrom(before CheckReport) {
	r.InARow = 1
	if before.Index == r.Index && before.Verdict == r.Verdict {
		r.InARow = before.InARow + 1
	}
}

// Objection is what a check holds against a node.
type Objection struct {
	Check  string
	Reason string
	At     time.Time
}

// Claim says that a check has a node to itself.
type Claim struct {
	Check string // empty: none has
	At    time.Time
	Index uint64 // of the log entry that made it: no two are the same
}

// JudgeNodes says what follows from the verdicts of checks. What is said of a check that
// is not active changes nothing. Result: nil.
type JudgeNodes struct{ Judgements []Judgement }

// Judgement is what one check changes about one node.
type Judgement struct {
	Node    string
	Check   string
	Verdict Verdict // fit: the check holds nothing against the node any more
	Reason  string  // of an unfit node
	Release bool    // the check no longer has the node to itself
}

// ClaimNodes gives a check that wants idle nodes those of the list that are, up to its
// routine's MaxUnavailable with those that it has. They take no jobs until they are released.
// Result: nil.
type ClaimNodes struct {
	Check string
	Nodes []string
}

func (JudgeNodes) command() {}
func (ClaimNodes) command() {}

// Objection returns what a check holds against the node, or nil.
func (n *Node) Objection(check string) *Objection {
	at := slices.IndexFunc(n.Objections, func(o Objection) bool { return o.Check == check })
	if at < 0 {
		return nil
	}
	return &n.Objections[at]
}
