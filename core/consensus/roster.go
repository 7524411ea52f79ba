package consensus

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// roster is a configuration of the cluster that is committed. What it says is final for
// its index; only a roster with a higher index can say otherwise. raft tells nobody the
// index of its configuration, so the member notes it as entries are applied.
type roster struct {
	Index   uint64
	Servers []raft.Server // addresses as the log has them, with their marks
}

// muster keeps the newest roster. Its zero value has none.
type muster struct{ current atomic.Pointer[roster] }

// note takes a committed configuration, unless a newer one is known.
func (m *muster) note(index uint64, c raft.Configuration) {
	next := &roster{Index: index, Servers: c.Clone().Servers}
	for {
		known := m.current.Load()
		if known != nil && known.Index >= index || m.current.CompareAndSwap(known, next) {
			return
		}
	}
}

// get returns the newest roster, the empty one if there is none.
func (m *muster) get() roster {
	if r := m.current.Load(); r != nil {
		return *r
	}
	return roster{}
}

// find returns the server with the ID.
func (r roster) find(id string) (raft.Server, bool) {
	i := slices.IndexFunc(r.Servers, func(s raft.Server) bool { return string(s.ID) == id })
	if i < 0 {
		return raft.Server{}, false
	}
	return r.Servers[i], true
}

// voters returns the IDs of the servers with a vote.
func (r roster) voters() []string {
	var ids []string
	for _, s := range r.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// names lists the servers for a sentence.
func (r roster) names() string {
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

// plain returns an address of a configuration without its mark.
func plain(address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(strings.TrimSuffix(string(address), standbyMark))
}

// onStandby returns the address with the mark.
func onStandby(address raft.ServerAddress) raft.ServerAddress { return plain(address) + standbyMark }

func isOnStandby(s raft.Server) bool { return strings.HasSuffix(string(s.Address), standbyMark) }

// addressOf returns where the configuration says a server is.
func addressOf(s raft.Server) string { return string(plain(s.Address)) }
