package transport

import "github.com/rowelhq/rowel/core/consensus/internal/identity"

// purpose is what a connection is for.
type Purpose byte

const (
	PurposeRaft     Purpose = 1 // carries Raft RPCs once it is accepted
	PurposeIdentity Purpose = 2 // asks who is there; closed after the answer
	PurposePrepare  Purpose = 3 // proposes a new cluster; closed after the answer
	purposeAnswer   Purpose = 4 // the frame back
	PurposeJoin     Purpose = 5 // asks the leader to take the sender in, or to note its new address
	PurposeInvite   Purpose = 6 // tells a server without a cluster that it is a member of this one
	PurposeDelegate Purpose = 7 // asks a new leader to do to its predecessor what that one was asked for
	PurposeCompare  Purpose = 8 // asks for the state at a checkpoint, or says what most voters hold there
)

// hello is what the dialler says.
type Hello struct {
	Cluster       string             `json:"cluster,omitempty"` // cluster ID of the sender
	ClusterName   string             `json:"cluster_name,omitempty"`
	SenderID      string             `json:"sender_id"`
	SenderAddress string             `json:"sender_address"`
	TargetID      string             `json:"target_id,omitempty"` // whom the sender means to reach
	TargetAddress string             `json:"target_address"`
	Propose       *identity.Proposal `json:"propose,omitempty"`
	Nonce         string             `json:"nonce,omitempty"` // of the sender's process
	APIAddress    string             `json:"api_address,omitempty"`
	Version       string             `json:"version,omitempty"`
	Level         uint32             `json:"feature_level,omitempty"`
	Members       *Members           `json:"members,omitempty"`
	Probes        bool               `json:"commit_probes,omitempty"` // the sender commits probes while it leads
	Operation     string             `json:"errand,omitempty"`
	RecoveredFrom []string           `json:"recovered_from,omitempty"` // clusters that the sender's took the place of

	Expects         bool  `json:"expects,omitempty"`      // TargetAddress is in the sender's peers or Raft configuration
	Serving         bool  `json:"serving,omitempty"`      // the sender is ready
	BootstrapsAlone bool  `json:"founds_alone,omitempty"` // with an empty store, the sender would form a cluster by itself
	Created         int64 `json:"created,omitempty"`      // see identity

	Checkpoint *identity.Checkpoint `json:"checkpoint,omitempty"`
	Holders    []string             `json:"holders,omitempty"` // IDs of the servers that hold it
}

// answer is what the other side says of itself. With a Refusal the connection ends.
type Reply struct {
	Refusal       string   `json:"refusal,omitempty"`
	ServerID      string   `json:"server_id"`
	Address       string   `json:"address"`
	Nonce         string   `json:"nonce"` // of the process: two processes with one server ID are a cloned disk
	Cluster       string   `json:"cluster,omitempty"`
	Pending       string   `json:"pending,omitempty"`
	RecoveredFrom []string `json:"recovered_from,omitempty"` // clusters that Cluster took the place of
	ClusterName   string   `json:"cluster_name,omitempty"`
	Peers         []string `json:"peers,omitempty"`

	APIAddress      string   `json:"api_address,omitempty"`
	Version         string   `json:"version,omitempty"`
	Level           uint32   `json:"feature_level,omitempty"`
	Leading         bool     `json:"leading,omitempty"`
	LeaderAddress   string   `json:"leader_address,omitempty"` // "" for no leader known
	Ready           string   `json:"ready,omitempty"`
	Term            uint64   `json:"term,omitempty"`
	LastIndex       uint64   `json:"last_index,omitempty"`
	AppliedIndex    uint64   `json:"applied_index,omitempty"`
	Members         *Members `json:"members,omitempty"`
	Short           bool     `json:"short,omitempty"`         // see Config.Short
	Probes          bool     `json:"commit_probes,omitempty"` // see hello
	BootstrapsAlone bool     `json:"founds_alone,omitempty"`  // likewise
	Created         int64    `json:"created,omitempty"`       // likewise

	Checkpoint *identity.Checkpoint `json:"checkpoint,omitempty"` // what was asked for, nil if this server has not, or no longer, got it
}

// members says who belongs to a cluster, as committed at an index of its log. Whoever
// hears of a newer one than its own without itself in it has been removed.
type Members struct {
	Index   uint64   `json:"index"`
	Servers []string `json:"servers"` // IDs
}
