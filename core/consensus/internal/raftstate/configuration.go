// Package raftstate tracks what hashicorp/raft knows but does not expose: the committed configuration with its index,
// the index that the state machine has applied, the contact with each follower, and the newest snapshot.
//
// The adapters around raft's transport, stores and state machine feed it. Its types are safe for concurrent use.
package raftstate

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// Configuration is a configuration of the cluster that is committed. What it says is final for
// its index; only a roster with a higher index can say otherwise. raft tells nobody the
// index of its configuration, so the member notes it as entries are applied.
type Configuration struct {
	Index   uint64
	Servers []raft.Server // addresses as the log has them, with their marks
}

// Committed keeps the newest roster. Its zero value has none.
type Committed struct{ current atomic.Pointer[Configuration] }

// Record takes a committed configuration, unless a newer one is known.
func (c *Committed) Record(index uint64, servers raft.Configuration) {
	next := &Configuration{Index: index, Servers: servers.Clone().Servers}
	for {
		known := c.current.Load()
		if known != nil && known.Index >= index || c.current.CompareAndSwap(known, next) {
			return
		}
	}
}

// Get returns the newest roster, the empty one if there is none.
func (c *Committed) Get() Configuration {
	if r := c.current.Load(); r != nil {
		return *r
	}
	return Configuration{}
}

// Find returns the server with the ID.
func (r Configuration) Find(id string) (raft.Server, bool) {
	i := slices.IndexFunc(r.Servers, func(s raft.Server) bool { return string(s.ID) == id })
	if i < 0 {
		return raft.Server{}, false
	}
	return r.Servers[i], true
}

// Voters returns the IDs of the servers with a vote.
func (r Configuration) Voters() []string {
	var ids []string
	for _, s := range r.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// names lists the servers for a sentence.
func (r Configuration) names() string {
	names := make([]string, 0, len(r.Servers))
	for _, s := range r.Servers {
		names = append(names, identity.NameOf(string(s.ID)))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// standbyMark ends the address of a server that an operator demoted: a non-voter that is
// to stay one. The log has no other room for it, and a leader that does not know of it
// would promote the server again.
const standbyMark = ";standby"

// Plain returns an address of a configuration without its mark.
func Plain(address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(strings.TrimSuffix(string(address), standbyMark))
}

// OnStandby returns the address with the mark.
func OnStandby(address raft.ServerAddress) raft.ServerAddress { return Plain(address) + standbyMark }

func IsOnStandby(s raft.Server) bool { return strings.HasSuffix(string(s.Address), standbyMark) }

// AddressOf returns where the configuration says a server is.
func AddressOf(s raft.Server) string { return string(Plain(s.Address)) }

// Latest is the newest configuration, which may not be committed: the addresses of
// both are worth a call.
func Latest(r *raft.Raft) Configuration {
	return Configuration{Servers: r.GetConfiguration().Configuration().Servers}
}

// IsListed reports whether the newest configuration in this server's log has it.
func IsListed(r *raft.Raft, id string) bool {
	_, found := Latest(r).Find(id)
	return found
}

// Resolve finds a server by its ID, its name or its Raft address.
func (r Configuration) Resolve(ref string) (raft.Server, error) {
	if s, found := r.Find(ref); found {
		return s, nil
	}
	var named []raft.Server
	for _, s := range r.Servers {
		if identity.NameOf(string(s.ID)) == ref || AddressOf(s) == ref {
			named = append(named, s)
		}
	}
	switch len(named) {
	case 1:
		return named[0], nil
	case 0:
		return raft.Server{}, core.Errorf(core.NotFound, "controller %q not found: the members are %s", ref, r.names())
	default:
		return raft.Server{}, core.Errorf(core.Conflict, "%d controllers have the name %q: use the ID, %s or %s", len(named), ref, named[0].ID, named[1].ID)
	}
}

// Server is one server of the configuration. What concerns Raft's answers is known to
// the leader only.
type Server struct {
	ID      string
	Name    string
	Address string // of its Raft port
	Voter   bool
	Standby bool // an operator demoted it: it gets no vote by itself
	Leader  bool

	APIAddress string // what the server says of itself; "" until it has
	Version    string // likewise

	LastContact time.Time // when it last answered the leader; zero for never, or if this member does not lead
	MatchIndex  uint64    // the last entry that it is known to have on disk
	Lag         uint64    // entries of the leader's log that it is not known to have
	Health      string    // one of the Health words

	LowSpace  bool // it reports Config.Short
	NoHistory bool // it reports Config.HistoryFails
}

// Describe returns what a configuration says about a server.
func Describe(s raft.Server) Server {
	return Server{
		ID: string(s.ID), Name: identity.NameOf(string(s.ID)), Address: AddressOf(s),
		Voter: s.Suffrage == raft.Voter, Standby: IsOnStandby(s) && s.Suffrage != raft.Voter,
	}
}
