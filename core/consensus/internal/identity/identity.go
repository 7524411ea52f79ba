// Package identity defines the records that identify a server, its cluster and its state. The log store persists
// them and the transport sends them as JSON, so their JSON names must not change.
package identity

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// MaxClusterIDBytes limits a cluster ID read from a peer or a file.
const MaxClusterIDBytes = 256

// Record identifies the server that owns a store. It is kept inside the store: an identity that survived the loss
// of the log would let an empty server vote as its former self.
type Record struct {
	Format      int    `json:"format"`
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`       // random; generated with the store
	Created     int64  `json:"created,omitempty"` // Unix milliseconds; 0 in stores of earlier versions

	Cluster    string      `json:"cluster,omitempty"`    // cluster ID; empty before bootstrap or join
	Pending    *Proposal   `json:"pending,omitempty"`    // accepted, but not yet committed
	Quarantine *Quarantine `json:"quarantine,omitempty"` // if set, the server must not start

	RecoveredFrom []string `json:"recovered_from,omitempty"` // IDs of the clusters replaced by a recovery or a rebuild

	InvitedAt uint64 `json:"since,omitempty"` // index of the configuration at the invitation; 0 for a founder

	SnapshotIndex uint64 `json:"snapshot_index,omitempty"` // last index of the newest snapshot; 0 if unknown
}

// Proposal describes a cluster that is being bootstrapped.
type Proposal struct {
	Cluster  string   `json:"cluster"`
	Proposer string   `json:"proposer"` // server ID
	Servers  []Server `json:"servers"`
}

// Server is a member of a proposed cluster.
type Server struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// ServerID returns name#incarnation. A wiped store gets a new incarnation and so becomes a new server.
func (r Record) ServerID() string { return r.Name + "#" + r.Incarnation }

// IsNewPredecessor reports whether a cluster ID is neither the record's own nor in RecoveredFrom.
func (r Record) IsNewPredecessor(cluster string) bool {
	return cluster != r.Cluster && !slices.Contains(r.RecoveredFrom, cluster)
}

// NameOf returns the name part of a server ID.
func NameOf(serverID string) string {
	name, _, _ := strings.Cut(serverID, "#")
	return name
}

// Includes reports whether the server is a member of the proposed cluster.
func (p *Proposal) Includes(serverID string) bool {
	return slices.ContainsFunc(p.Servers, func(s Server) bool { return s.ID == serverID })
}

// Configuration returns the initial Raft configuration, in which all servers are voters.
func (p *Proposal) Configuration() raft.Configuration {
	var c raft.Configuration
	for _, s := range p.Servers {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Address)})
	}
	return c
}

// RandomID returns 128 random bits in hex.
func RandomID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails, see crypto/rand
	return hex.EncodeToString(b[:])
}
