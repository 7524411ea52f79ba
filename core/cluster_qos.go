package core

import "math"

// QOS is a quality of service: a named set of limits and a priority that jobs can request.
type QOS struct {
	Name        string   `json:"name" hcl:"name,label"`
	Priority    uint32   `json:"priority,omitempty"` // factor, relative to the highest
	Limits      Limits   `json:"limits,omitzero"`
	Preempts    []string `json:"preempts,omitempty"`             // the QOS whose jobs it may preempt
	Preempt     string   `json:"preempt,omitempty"`              // preemption mode of its own jobs; empty: the partition's
	UsageFactor uint32   `json:"usage_factor_percent,omitempty"` // scales fair-share usage, in percent; 0: 100

	// These require feature level 5.
	OverridesPartition bool     `json:"overrides_partition,omitempty"` // each of its limits replaces the partition QOS's
	OverridesAccounts  bool     `json:"overrides_accounts,omitempty"`  // each group limit replaces that of accounts and users
	MinRunTime         Duration `json:"min_run_time,omitempty"`        // replaces JobRules.MinRunTime
	Description        string   `json:"description,omitempty"`

	// These require feature level 6.
	DenyOnLimit         *bool `json:"deny_on_limit,omitempty"`        // replaces JobRules.DenyOnLimit
	RequiresReservation bool  `json:"requires_reservation,omitempty"` // its jobs must name a reservation
	IgnoresMaxTime      bool  `json:"ignores_max_time,omitempty"`     // of partitions, as do the next two
	IgnoresMinNodes     bool  `json:"ignores_min_nodes,omitempty"`
	IgnoresMaxNodes     bool  `json:"ignores_max_nodes,omitempty"`
	NoDecay             bool  `json:"no_decay,omitempty"` // the usage of its budget does not decay

	GraceTime Duration `json:"grace_time,omitempty"` // replaces JobRules.GraceTime; feature level 6

	Free bool `json:"free,omitempty"` // its jobs add no usage, whatever UsageFactor is; feature level 7
}

// UsagePercent returns the percentage by which the QOS scales usage. The receiver may be nil.
func (q *QOS) UsagePercent() uint32 {
	switch {
	case q != nil && q.Free:
		return 0
	case q == nil || q.UsageFactor == 0:
		return 100
	}
	return q.UsageFactor
}

// SetUsageFactor stores the nearest percentage that is 0 only for 0, and reports whether it is exact.
func (q *QOS) SetUsageFactor(factor float64) (exact bool) {
	percent := uint32(max(math.Round(factor*100), 1))
	if q.Free = factor == 0; q.Free {
		q.UsageFactor = 0
	} else if percent != q.UsagePercent() {
		q.UsageFactor = percent
	}
	return math.Abs(float64(q.UsagePercent())-factor*100) <= 1e-3
}
