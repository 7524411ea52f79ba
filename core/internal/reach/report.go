// Package reach decides whether the leader can be reached by those that need it, and which controller is better placed.
//
// It holds the evidence and the rules, and does no I/O. core/consensus probes the other controllers, exchanges Reports
// with them and transfers leadership. core/api tells Agents about agents' connections.
// docs/decisions/0021-reachability.md gives the reasons.
package reach

import "time"

// Report is one controller's view of the network. It travels as JSON in handshakes on the Raft port.
type Report struct {
	NoAPI  []string `json:"no_api,omitempty"`  // IDs of the servers whose API port fails its probes
	NoRaft []string `json:"no_raft,omitempty"` // likewise for the Raft port

	LowSpace  bool `json:"low_space,omitempty"`  // its disk is below raft.disk_reserve
	NoHistory bool `json:"no_history,omitempty"` // it cannot write its job history
	Condition

	Leader    string     `json:"leader,omitempty"`    // name of its leader
	Redirects []Redirect `json:"redirects,omitempty"` // the agents that it recently sent to Leader

	// Stranded is the number of agents that could not reach this controller when it last gave up leadership for that
	// reason. It returns to 0 when a leader reports Settled.
	Stranded int `json:"stranded,omitempty"`
	// Settled is set by a leader that controllers and agents have reached for a while.
	Settled bool `json:"settled,omitempty"`

	// Legacy stands for the report of a version that sends none. Such a server objects to no other, and is not chosen.
	Legacy bool `json:"-"`
}

// Condition is what a controller says of its loops, its name service and its plugins.
type Condition struct {
	// Stuck is set while a loop that a leader needs is stuck, and for a while after a handover for that reason.
	Stuck bool `json:"stuck,omitempty"`
	// NoNames is set likewise while a lookup of a user or a group hangs.
	NoNames bool `json:"no_names,omitempty"`
	// WatchesNames is set by every version that can set NoNames.
	WatchesNames bool `json:"watches_names,omitempty"`
	// Lookup names a lookup that is overdue on the leader. The others try it too, and set NoNames until they have an
	// answer: they may use the same directory server.
	Lookup string `json:"lookup,omitempty"`
	// Loading is set while admission or scheduling would wait for a plugin. It is no fault, but others are preferred.
	Loading bool `json:"loading,omitempty"`
	// Warnings describe these and lesser faults, for "rowel status" on every controller.
	Warnings []string `json:"warnings,omitempty"`
}

// UnfitnessBeside is Unfitness as a leader with its own faults sees it. A version that does not watch its name service
// may well share the leader's, and would then hang without a warning.
func (r Report) UnfitnessBeside(leader Report) int {
	r.NoNames = r.NoNames || (leader.NoNames && !r.WatchesNames)
	return r.Unfitness()
}

// Unfitness ranks how unfit the controller is as a leader: 0 for not at all. With a stuck loop a leader runs no jobs.
// Without disk space it rejects all submissions, and without its name service some. Without its history it only keeps
// finished jobs in memory.
func (r Report) Unfitness() int {
	switch {
	case r.Stuck:
		return 4
	case r.LowSpace:
		return 3
	case r.NoNames:
		return 2
	case r.NoHistory:
		return 1
	}
	return 0
}

// Redirect is an agent's request that a follower answered with the leader's address.
type Redirect struct {
	Agent string        `json:"agent"` // its node name with TLS, otherwise its IP address
	Age   time.Duration `json:"age"`
}

// Verdict is a controller's conclusion about itself.
type Verdict struct {
	// Unready is set on a follower that cannot forward requests, or whose own API no other controller reaches.
	Unready bool
	// HandingOver is set on a leader that may be about to transfer leadership, so that silent nodes may be its own fault.
	HandingOver bool
	// Warnings describe the broken paths, each with its remedy.
	Warnings []string
}
