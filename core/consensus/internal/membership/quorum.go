package membership

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// checkQuorumWithout returns an error unless a majority of the other voters can replicate.
func (m *Manager) checkQuorumWithout(ctx context.Context, conf raftstate.Configuration, id string) error {
	rest := slices.DeleteFunc(slices.Clone(conf.Servers), func(s raft.Server) bool { return s.Suffrage != raft.Voter || string(s.ID) == id })
	if len(rest) == 0 {
		return core.Errorf(core.Conflict, "%s is the last voter: a cluster needs at least one", identity.NameOf(id))
	}
	need := len(rest)/2 + 1
	problems := m.verifyReplicas(ctx, rest, need)
	if problems == "" {
		return nil
	}
	if _, err := m.Server.Leading(); err != nil { // the others are silent because this member no longer leads
		return err
	}
	return core.Errorf(core.Conflict, "without %s there would be %d voters with a quorum of %d, and %s: the cluster would lose its quorum",
		identity.NameOf(id), len(rest), need, problems)
}

// verifyReplicas waits briefly until need of the servers prove that they can replicate, and otherwise describes why the
// others cannot. Every change of the voters, manual or automatic, depends on it.
//
// A server must accept a replication request and a large handshake, both sent after this call. Heartbeats prove too
// little, and an earlier answer may come from a server that has died since.
func (m *Manager) verifyReplicas(ctx context.Context, servers []raft.Server, need int) (problems string) {
	asked := time.Now()
	probed := make([]atomic.Pointer[error], len(servers))
	for i, s := range servers {
		if m.Client.Stream == nil || string(s.ID) == m.Server.ID {
			probed[i].Store(new(error))
			continue
		}
		go func() { probed[i].Store(new(m.ProbeRaft(s))) }() // ends within TransportTimeout
	}
	for deadline := time.Now().Add(2 * m.ElectionTimeout); ; retry.Sleep(ctx, local.ShortPoll) {
		var silent, stuck, blocked []string
		probing := false
		for i, s := range servers {
			name, contact, err := identity.NameOf(string(s.ID)), m.Contacts.Get(string(s.ID)), probed[i].Load()
			switch {
			case string(s.ID) == m.Server.ID:
			case contact.Asked.Before(asked):
				silent = append(silent, name)
			case contact.Replicated.Before(asked):
				stuck = append(stuck, name)
			case err == nil || *err != nil:
				blocked, probing = append(blocked, name), probing || err == nil
			}
		}
		if len(servers)-len(silent)-len(stuck)-len(blocked) >= need {
			return ""
		}
		if time.Now().After(deadline) && !probing || ctx.Err() != nil {
			return strings.Join(slices.Concat(
				describeAll(silent, "unreachable"),
				describeAll(stuck, "not receiving log entries"),
				describeAll(blocked, "not accepting new connections or large packets (check the firewall and the MTU)"),
			), ", and ")
		}
	}
}

// describeAll returns one clause about the named servers, or none if there are none.
func describeAll(names []string, predicate string) []string {
	switch len(names) {
	case 0:
		return nil
	case 1:
		return []string{names[0] + " is " + predicate}
	}
	return []string{strings.Join(names, " and ") + " are " + predicate}
}
