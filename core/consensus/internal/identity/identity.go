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

// identity says whose store this is. It lives in the same file as the log: an identity
// that survives outside a wiped log would vouch for an empty store.
type Record struct {
	Format      int    `json:"format"`
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`       // random, made with the store
	Created     int64  `json:"created,omitempty"` // Unix milliseconds; 0 in stores of earlier versions

	Cluster    string      `json:"cluster,omitempty"`    // random, made at bootstrap; empty: belongs to none
	Pending    *Proposal   `json:"pending,omitempty"`    // a cluster that was prepared here and not joined yet
	Quarantine *Quarantine `json:"quarantine,omitempty"` // set aside: it must not be opened again

	RecoveredFrom []string `json:"recovered_from,omitempty"` // IDs of the clusters that this one took the place of, see recover.go

	InvitedAt uint64 `json:"since,omitempty"` // index of the configuration with which this server was invited; 0: it founded the cluster

	SnapshotIndex uint64 `json:"snapshot_index,omitempty"` // last entry of the newest snapshot; 0: none, or not recorded
}

// proposed is a cluster about to be formed.
type Proposal struct {
	Cluster  string   `json:"cluster"`
	Proposer string   `json:"proposer"` // server ID
	Servers  []Server `json:"servers"`
}

// server is one server of a proposed cluster.
type Server struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// serverID names a store, not a machine: a wiped disk is a new server.
func (i Record) ServerID() string { return i.Name + "#" + i.Incarnation }

// nameOf returns the server's name in a server ID.
func NameOf(serverID string) string {
	name, _, _ := strings.Cut(serverID, "#")
	return name
}

// names reports whether the proposal has the server.
func (p *Proposal) Includes(serverID string) bool {
	return slices.ContainsFunc(p.Servers, func(s Server) bool { return s.ID == serverID })
}

// configuration is the first configuration of the proposed cluster: all voters.
func (p *Proposal) Configuration() raft.Configuration {
	var c raft.Configuration
	for _, s := range p.Servers {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Address)})
	}
	return c
}

// randomID returns 128 random bits in hex.
func RandomID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails, see crypto/rand
	return hex.EncodeToString(b[:])
}
