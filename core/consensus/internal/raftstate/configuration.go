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

// Configuration is a Raft configuration. Index is 0 unless it is known to be committed.
type Configuration struct {
	Index   uint64
	Servers []raft.Server // their addresses may have the demoted mark
}

// Committed holds the newest committed configuration.
type Committed struct{ current atomic.Pointer[Configuration] }

// Record stores a committed configuration, unless a newer one is known.
func (c *Committed) Record(index uint64, servers raft.Configuration) {
	next := &Configuration{Index: index, Servers: servers.Clone().Servers}
	for {
		known := c.current.Load()
		if known != nil && known.Index >= index || c.current.CompareAndSwap(known, next) {
			return
		}
	}
}

// Get returns the configuration, which is empty if there is none.
func (c *Committed) Get() Configuration {
	if r := c.current.Load(); r != nil {
		return *r
	}
	return Configuration{}
}

// Find returns the server with the ID.
func (c Configuration) Find(id string) (raft.Server, bool) {
	i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return string(s.ID) == id })
	if i < 0 {
		return raft.Server{}, false
	}
	return c.Servers[i], true
}

// Voters returns the IDs of the servers with a vote.
func (c Configuration) Voters() []string {
	var ids []string
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

func (c Configuration) names() string {
	names := make([]string, 0, len(c.Servers))
	for _, s := range c.Servers {
		names = append(names, identity.NameOf(string(s.ID)))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// demotedMark ends the address of a demoted server, so that no leader promotes it again. A Raft configuration has no
// other field for it.
const demotedMark = ";standby"

// Plain returns an address without the demoted mark.
func Plain(address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(strings.TrimSuffix(string(address), demotedMark))
}

// WithDemotedMark returns an address with the demoted mark.
func WithDemotedMark(address raft.ServerAddress) raft.ServerAddress {
	return Plain(address) + demotedMark
}

// IsDemoted reports whether a server's address has the demoted mark.
func IsDemoted(s raft.Server) bool { return strings.HasSuffix(string(s.Address), demotedMark) }

// AddressOf returns a server's address without the demoted mark.
func AddressOf(s raft.Server) string { return string(Plain(s.Address)) }

// Latest returns the newest configuration in the log, which may not be committed.
func Latest(r *raft.Raft) Configuration {
	return Configuration{Servers: r.GetConfiguration().Configuration().Servers}
}

// IsListed reports whether the latest configuration has a server.
func IsListed(r *raft.Raft, id string) bool {
	_, found := Latest(r).Find(id)
	return found
}

// Resolve finds a server by its ID, its name or its Raft address.
func (c Configuration) Resolve(ref string) (raft.Server, error) {
	if s, found := c.Find(ref); found {
		return s, nil
	}
	var named []raft.Server
	for _, s := range c.Servers {
		if identity.NameOf(string(s.ID)) == ref || AddressOf(s) == ref {
			named = append(named, s)
		}
	}
	switch len(named) {
	case 1:
		return named[0], nil
	case 0:
		return raft.Server{}, core.Errorf(core.NotFound, "controller %q not found: the members are %s", ref, c.names())
	default:
		return raft.Server{}, core.Errorf(core.Conflict, "%d controllers have the name %q: use the ID, %s or %s", len(named), ref, named[0].ID, named[1].ID)
	}
}

// Server describes one server of the configuration. Only the leader knows the fields from LastContact on.
type Server struct {
	ID      string
	Name    string
	Address string // of its Raft port
	Voter   bool
	Standby bool // demoted by an operator, and not promoted automatically
	Leader  bool

	APIAddress string // as the server announces it; "" until then
	Version    string // likewise

	LastContact time.Time // when it last answered the leader; zero for never, or if this member does not lead
	MatchIndex  uint64    // the last entry that it is known to have on disk
	Lag         uint64    // entries of the leader's log that it is not known to have
	Health      string    // one of the Health constants of package consensus

	LowSpace  bool // it reports Config.Short
	NoHistory bool // it reports Config.HistoryFails
}

// Describe returns what a configuration says about a server.
func Describe(s raft.Server) Server {
	return Server{
		ID: string(s.ID), Name: identity.NameOf(string(s.ID)), Address: AddressOf(s),
		Voter: s.Suffrage == raft.Voter, Standby: IsDemoted(s) && s.Suffrage != raft.Voter,
	}
}

// Role returns leader, voter, standby or non-voter.
func (s Server) Role() string {
	switch {
	case s.Leader:
		return "leader"
	case s.Voter:
		return "voter"
	case s.Standby:
		return "standby"
	}
	return "non-voter"
}
