package transport

import (
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/internal/reach"
)

// Purpose is the request type of a handshake.
type Purpose byte

// The values are part of the wire format. Only PurposeRaft and Hello.Keep keep the connection open after the reply.
const (
	PurposeRaft     Purpose = 1 // carry Raft RPCs
	PurposeIdentity Purpose = 2 // ask for the peer's identity and status
	PurposePrepare  Purpose = 3 // propose a new cluster
	purposeReply    Purpose = 4 // marks the reply frame
	PurposeJoin     Purpose = 5 // ask the leader to add the sender or update its address
	PurposeInvite   Purpose = 6 // tell a server that it was added to the cluster
	PurposeDelegate Purpose = 7 // ask the new leader to remove or demote the previous one
	PurposeCompare  Purpose = 8 // request a state digest, or announce the majority's
)

// Hello is the handshake request. Unless noted, its fields describe the sender.
type Hello struct {
	Cluster       string             `json:"cluster,omitempty"` // cluster ID
	ClusterName   string             `json:"cluster_name,omitempty"`
	SenderID      string             `json:"sender_id"`
	SenderAddress string             `json:"sender_address"`
	TargetID      string             `json:"target_id,omitempty"` // intended recipient
	TargetAddress string             `json:"target_address"`
	Propose       *identity.Proposal `json:"propose,omitempty"`
	Nonce         string             `json:"nonce,omitempty"` // random per process
	APIAddress    string             `json:"api_address,omitempty"`
	Version       string             `json:"version,omitempty"`
	Level         uint32             `json:"feature_level,omitempty"`
	Members       *Members           `json:"members,omitempty"`
	Probes        bool               `json:"commit_probes,omitempty"`  // commits probes while leader
	Operation     string             `json:"errand,omitempty"`         // for PurposeDelegate
	RecoveredFrom []string           `json:"recovered_from,omitempty"` // see identity.Record

	Expects         bool  `json:"expects,omitempty"`      // TargetAddress is in its peers or Raft configuration
	Serving         bool  `json:"serving,omitempty"`      // is ready
	BootstrapsAlone bool  `json:"founds_alone,omitempty"` // would form its own cluster with an empty store
	Created         int64 `json:"created,omitempty"`      // see identity.Record

	Checkpoint *identity.Checkpoint `json:"checkpoint,omitempty"`
	Holders    []string             `json:"holders,omitempty"` // IDs of the servers that reported Checkpoint

	Padding string        `json:"padding,omitempty"` // makes the handshake a probe for large packets; the reply repeats it
	Reach   *reach.Report `json:"reach,omitempty"`   // in a probe
	Keep    bool          `json:"keep,omitempty"`    // another request will follow on this connection
}

// Reply is the handshake response and describes the responder. Fields shared with Hello have the same meaning.
type Reply struct {
	Refusal       string   `json:"refusal,omitempty"` // reason for rejecting the request; "" if accepted
	ServerID      string   `json:"server_id"`
	Address       string   `json:"address"`
	Nonce         string   `json:"nonce"` // two nonces for one server ID reveal a cloned disk
	Cluster       string   `json:"cluster,omitempty"`
	Pending       string   `json:"pending,omitempty"`
	RecoveredFrom []string `json:"recovered_from,omitempty"`
	ClusterName   string   `json:"cluster_name,omitempty"`
	Peers         []string `json:"peers,omitempty"`

	APIAddress      string   `json:"api_address,omitempty"`
	Version         string   `json:"version,omitempty"`
	Level           uint32   `json:"feature_level,omitempty"`
	Leading         bool     `json:"leading,omitempty"`
	LeaderAddress   string   `json:"leader_address,omitempty"` // "" if unknown
	Ready           string   `json:"ready,omitempty"`
	Term            uint64   `json:"term,omitempty"`
	LastIndex       uint64   `json:"last_index,omitempty"`
	AppliedIndex    uint64   `json:"applied_index,omitempty"`
	Members         *Members `json:"members,omitempty"`
	Short           bool     `json:"short,omitempty"` // too low on resources to lead
	Probes          bool     `json:"commit_probes,omitempty"`
	BootstrapsAlone bool     `json:"founds_alone,omitempty"`
	Created         int64    `json:"created,omitempty"`

	Checkpoint *identity.Checkpoint `json:"checkpoint,omitempty"` // the requested one; nil if unavailable

	Padding string        `json:"padding,omitempty"`
	Reach   *reach.Report `json:"reach,omitempty"`
}

// Members lists the servers of the Raft configuration committed at Index. A server that is missing from a list
// newer than its own has been removed.
type Members struct {
	Index   uint64   `json:"index"`
	Servers []string `json:"servers"` // IDs
}
