package abi

// The types of InputBudgets, since ABI 1.5.

// MaxBudgets is the most budgets in one request. Further calls follow at once.
const MaxBudgets = 1000

// Holder is an account, a user's membership or a QOS that usage is charged to.
type Holder struct {
	Name     string `json:"name"`                        // "account:NAME", "user:NAME:ACCOUNT[:PARTITION]" or "qos:NAME"
	Parent   string `json:"parent,omitempty"`            // the holder above it; "account:" is the top
	HalfLife int64  `json:"half_life_seconds,omitempty"` // of its usage; 0: no decay
	Budgeted bool   `json:"budgeted,omitempty"`          // the specification gives it a budget
}

// Budget is one resource of a holder's budget in the specification, in resource-seconds. ActionAllow changes Left.
type Budget struct {
	Holder   Holder `json:"holder"`
	Resource string `json:"resource"` // such as "cpu", "gres/gpu:a100", "license/matlab" or "wall"
	Seconds  int64  `json:"seconds"`
	Left     int64  `json:"left"`              // starts at Seconds, and follows changes of it
	Reserved int64  `json:"reserved"`          // by the jobs that run now
	New      bool   `json:"new,omitempty"`     // its jobs wait for the first ActionAllow
	Removed  bool   `json:"removed,omitempty"` // the specification no longer has it: remove the allowance
}

// Charge is what each second of a job costs.
type Charge struct {
	Holders   []Holder           `json:"holders"`
	Resources map[string]float64 `json:"resources"` // as allocated, times the usage factor of its QOS
}

// UsageReset is an operator's change of a holder's usage.
type UsageReset struct {
	Holders []Holder           `json:"holders"`           // the holder, and then those above it
	Seconds map[string]float64 `json:"seconds,omitempty"` // the new usage; none: clear all, also of the holders below it
}
