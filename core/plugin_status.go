package core

import "time"

// PluginState is the runtime state of a plugin on one controller.
type PluginState string

// The runtime states of a plugin.
const (
	PluginStateActive   PluginState = "active"   // being called
	PluginStateOpen     PluginState = "open"     // activated, but not called because its circuit breaker is open
	PluginStateStarting PluginState = "starting" // being loaded
	PluginStateFailed   PluginState = "failed"   // failed to start; its predecessor stays in use
	PluginStateStandby  PluginState = "standby"  // loaded, while another policy decides
)

// PluginStatus holds the state and counters of one plugin on one controller. It is not replicated.
type PluginStatus struct {
	PluginRef
	Kind    PluginKind
	Slot    string // name of the slot
	Index   uint64 // log index of the activation; 0 for a policy outside the replicated state
	SHA256  string
	State   PluginState
	Calls   uint64
	Strikes uint64 // failure count
	Fault   string // last call or start error; empty if there was none
	FaultAt time.Time
	Total   time.Duration // duration of all calls
	Last    time.Duration // duration of the last call
	Fuel    int64         // fuel used by the last call
	Memory  int64         // bytes of instance memory after the last successful call
}

// ShadowReport compares a shadow policy with the active policy, cycle by cycle. Both see the cluster as the active
// policy left it, so only a simulation shows the long-term effect of the shadow policy.
type ShadowReport struct {
	Policy PluginRef // the shadow policy; empty if there is none
	Since  time.Time // when the current leader began to compare

	Cycles    uint64 // cycles that both policies completed
	Skipped   uint64 // cycles skipped because the shadow policy was busy or its circuit breaker open
	Faults    uint64
	LastFault string

	SameJobs  uint64 // cycles in which both started the same jobs
	SameNodes uint64 // cycles in which they also chose the same nodes

	// Jobs that the active policy started, by when the shadow policy would have started them.
	Same      uint64        // in the same cycle
	Earlier   uint64        // in an earlier cycle
	EarlierBy time.Duration // total time that the Earlier jobs would have gained
	Later     uint64        // later, by an unknown time
	Unjudged  uint64        // unknown, because the cycle was skipped

	Ahead uint64 // pending jobs that the shadow policy would have started by now

	Deciding, Shadow PolicyStats // of the active and the shadow policy
}

// PolicyStats holds one policy's means over the cycles of a ShadowReport.
type PolicyStats struct {
	Busy float64       // fraction of CPUs in use once the plan is applied
	Took time.Duration // duration of a call
	Fuel int64         // fuel used by a call

	// Waited is the time from submission to start, without the Unjudged jobs. For the shadow policy it is a lower
	// bound: Later jobs count only until their actual start.
	Waited time.Duration
}

// ShadowFindings is what a shadow plugin other than a policy would have done since the current leader took over.
type ShadowFindings struct {
	Kind     PluginKind
	Plugin   PluginRef
	Index    uint64            // of its activation
	Outcomes map[string]uint64 // how often each occurred
	Last     []ShadowFinding   // those with a subject, oldest first
}

// ShadowFinding is one decision of a shadow plugin.
type ShadowFinding struct {
	At      time.Time
	Outcome string // such as "accept", "reject", "drain", "cancel" or "fault"
	Subject string // such as "job 7" or "node n1"; empty: the finding is only counted
	Reason  string
}
