package bootstrap

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// newManager returns the manager of server a. The cluster ID may be empty.
func newManager(t *testing.T, cluster string) *Manager {
	client := membertest.NewClient(t, cluster)
	return New(Config{
		Server: client.Server, Client: client, Committed: client.Committed, Logger: hclog.NewNullLogger(),
		BootstrapExpect: 3, PollInterval: 500 * time.Millisecond, Now: time.Now,
		StartRaft: func() error { return nil }, IsRemoved: func() bool { return false }, ObserveMembers: func(string, *transport.Members) {},
	})
}

func TestClonedStoreIsNoticed(t *testing.T) {
	m := newManager(t, "")
	peer := m.Client.Reply()
	peer.Nonce = "of another process"
	if err := m.checkPeer("elsewhere:1", peer); err == nil || !strings.Contains(err.Error(), "copy of this controller's store") {
		t.Fatalf("a clone is answered %v", err)
	}
}

func TestHandshakesDoNotPileUpOnASlowPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dialled atomic.Int64
		m := newManager(t, "c")
		membertest.StartRaft(t, m.Server, "a")
		m.Client.Peers = []string{"slow:1"}
		m.Client.Stream = transport.New(transport.Config{Timeout: 10 * time.Second, Dial: func(context.Context, string) (net.Conn, error) {
			dialled.Add(1)
			conn, _ := net.Pipe() // the other end never answers
			return conn, nil
		}})
		// At the full minute the sixth handshake times out, and a seventh may begin.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute-time.Millisecond)
		defer cancel()
		m.CallNeighbors(ctx)
		m.Server.Tasks.Wait()
		if n := dialled.Load(); n < 5 || n > 6 {
			t.Errorf("%d handshakes of 10 s each began in a minute", n)
		}
	})
}

func TestWhichClusterIsTheAccident(t *testing.T) {
	of := func(index uint64, voters int) raftstate.Configuration {
		return raftstate.Configuration{Index: index, Servers: make([]raft.Server, voters)}
	}
	one, three := &transport.Members{Servers: make([]string, 1)}, &transport.Members{Servers: make([]string, 3)}
	claims := foreignCluster{members: three, serving: true, hasPeers: true, claimsUs: true}
	listed := foreignCluster{members: three, serving: true, hasPeers: true, created: 5}
	for name, c := range map[string]struct {
		id    identity.Record
		own   raftstate.Configuration
		other foreignCluster
		want  bool
	}{
		"wiped founder":                {identity.Record{}, of(1, 1), claims, true},
		"wiped founder and one joiner": {identity.Record{}, of(9, 2), claims, true},
		"three voters":                 {identity.Record{}, of(1, 3), claims, false},
		"machine that moved here":      {identity.Record{InvitedAt: 7}, of(9, 2), claims, false},
		"recovered cluster":            {identity.Record{RecoveredFrom: []string{"x"}}, of(9, 1), claims, false},
		"newer lone controller":        {identity.Record{Created: 6}, of(1, 1), listed, true},
		"older lone controller":        {identity.Record{Created: 4}, of(1, 1), listed, false},
		"scaled down, stale peers":     {identity.Record{Created: 6}, of(9, 1), listed, false},
		"meant to join a founder":      {identity.Record{}, of(1, 1), foreignCluster{members: one, serving: true}, true},
		"two that list each other":     {identity.Record{}, of(1, 1), foreignCluster{members: one, serving: true, hasPeers: true}, false},
	} {
		if got := isAccidental(c.id, c.own, c.other); got != c.want {
			t.Errorf("%s: accidental is %v", name, got)
		}
	}
}
