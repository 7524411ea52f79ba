package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

// virtualNode is a member in memory, for a synctest bubble.
type virtualNode struct {
	*Member
	journal   *journal
	transport *raft.InmemTransport
	cut       atomic.Bool // from all others
	gone      atomic.Bool // its port refuses connections
}

// virtualDial is dialling where nobody has a port but those that are gone refuse.
func virtualDial(nodes *[]*virtualNode) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		for _, n := range *nodes {
			if string(n.transport.LocalAddr()) == address && n.gone.Load() {
				return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
			}
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

// ask is the handshake of node i with the one at an address.
func ask(nodes []*virtualNode, i int) func(address string, p transport.Purpose, h transport.Hello) (transport.Reply, error) {
	return func(address string, p transport.Purpose, h transport.Hello) (transport.Reply, error) {
		other := nodes[address[0]-'a']
		if other.Member == nil || other.cut.Load() || nodes[i].cut.Load() {
			return transport.Reply{}, errors.New("unreachable")
		}
		a := other.admit(p, h)
		if a.Refusal != "" {
			return a, errors.New(a.Refusal)
		}
		return a, nil
	}
}

// virtualCluster opens members that are a cluster from the start.
func virtualCluster(t *testing.T, size int) []*virtualNode {
	t.Helper()
	return virtualClusterOf(t, size, func(int, *Config) {})
}

// virtualClusterOf opens members, each with its configuration changed by change.
func virtualClusterOf(t *testing.T, size int, change func(i int, cfg *Config)) []*virtualNode {
	t.Helper()
	oneThreadUnderRace(t)
	var nodes []*virtualNode
	var servers raft.Configuration
	for i := range size {
		name := string(rune('a' + i))
		_, transport := raft.NewInmemTransport(raft.ServerAddress(name))
		nodes = append(nodes, &virtualNode{journal: &journal{}, transport: transport})
		servers.Servers = append(servers.Servers, raft.Server{ID: raft.ServerID(name + "#1"), Address: raft.ServerAddress(name)})
	}
	for i, n := range nodes {
		connect(nodes, i)
		name := string(rune('a' + i))
		store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		whose := &membertest.Identity{Record: identity.Record{Name: name, Incarnation: "1", Cluster: "virtual"}}
		cfg := Config{Name: name, Encode: encodeText, Restores: isRestore, Dial: virtualDial(&nodes)}
		cfg.inject.tick = 100 * time.Millisecond // most of what an hour costs is looking
		cfg.inject.transport = n.transport
		cfg.inject.ask = ask(nodes, i)
		cfg.inject.parts = func() (*parts, error) {
			return &parts{
				log: store, stable: store, snapshots: snapshots, identity: whose,
				close: func() error { return nil },
			}, nil
		}
		conf := raft.DefaultConfig()
		conf.LocalID = raft.ServerID(name + "#1")
		if err := raft.BootstrapCluster(conf, store, store, snapshots, n.transport, servers); err != nil {
			t.Fatal(err)
		}
		change(i, &cfg)
		m, err := Open(cfg, n.journal)
		if err != nil {
			t.Fatal(err)
		}
		n.Member = m
	}
	return nodes
}

// fewIdleAppends makes long simulations cheaper: empty replication requests are half of all idle traffic.
func fewIdleAppends(_ int, cfg *Config) { cfg.inject.idleAppend = 250 * time.Millisecond }

// connect joins node i to every other, both ways.
func connect(nodes []*virtualNode, i int) {
	nodes[i].cut.Store(false)
	for j, other := range nodes {
		if j != i {
			nodes[i].transport.Connect(other.transport.LocalAddr(), other.transport)
			other.transport.Connect(nodes[i].transport.LocalAddr(), nodes[i].transport)
		}
	}
}

// isolate cuts node i off, both ways.
func isolate(nodes []*virtualNode, i int) {
	nodes[i].cut.Store(true)
	nodes[i].transport.DisconnectAll()
	for j, other := range nodes {
		if j != i {
			other.transport.Disconnect(nodes[i].transport.LocalAddr())
		}
	}
}

func virtualLeader(nodes []*virtualNode) (index int) {
	return slices.IndexFunc(nodes, func(n *virtualNode) bool {
		l, _ := n.Leadership()
		return l.Leading
	})
}

// awaitVirtualLeader lets virtual time pass until exactly one of the nodes leads.
func awaitVirtualLeader(t *testing.T, nodes []*virtualNode) int {
	t.Helper()
	for range 1000 {
		if i := virtualLeader(nodes); i >= 0 {
			return i
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("no leader within 10 virtual seconds")
	return -1
}

func closeVirtual(t *testing.T, nodes []*virtualNode) {
	t.Helper()
	for _, n := range nodes {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
		cancel()
	}
}

func TestVirtualClusterSurvivesAnHourOfIsolations(t *testing.T) {
	testenv.Slow(t)
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualClusterOf(t, 3, fewIdleAppends)
		begin := time.Now()
		var acknowledged []string
		for round := 0; time.Since(begin) < time.Hour; round++ {
			leader := awaitVirtualLeader(t, nodes)
			for i := range 5 {
				text := fmt.Sprintf("%d-%d", round, i)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				if _, err := nodes[leader].Propose(ctx, say(text)); err == nil {
					acknowledged = append(acknowledged, text)
				}
				cancel()
			}
			victim := random.IntN(len(nodes))
			if random.IntN(2) == 0 {
				victim = leader
			}
			nodes[victim].gone.Store(random.IntN(2) == 0)
			isolate(nodes, victim)
			time.Sleep(time.Duration(random.IntN(60_000)) * time.Millisecond)
			nodes[victim].gone.Store(random.IntN(4) == 0)
			connect(nodes, victim)
			time.Sleep(time.Duration(random.IntN(20_000)) * time.Millisecond)
		}
		time.Sleep(10 * time.Second) // whoever still led among the cut off has heard of the others
		leader := awaitVirtualLeader(t, nodes)
		if err := nodes[leader].Barrier(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(10 * time.Second)
		want := nodes[leader].journal.commands()
		for _, n := range nodes {
			if diff := cmp.Diff(want, n.journal.commands()); diff != "" {
				t.Errorf("replicas differ:\n%s", diff)
			}
			if d, dead := n.Death(); dead {
				t.Errorf("%s died: %+v", n.ServerID(), d)
			}
		}
		slices.Sort(want)
		for _, text := range acknowledged {
			if _, found := slices.BinarySearch(want, text); !found {
				t.Errorf("acknowledged command %s is lost", text)
			}
		}
		if len(acknowledged) < 100 {
			t.Errorf("only %d commands were acknowledged in an hour", len(acknowledged))
		}
		closeVirtual(t, nodes)
	})
}

// The others lose the leader when the first of them misses it, not when each has: raft by itself takes up to
// three timeouts.
func TestASilentLeaderIsReplacedWhenOneFollowerMissesIt(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		var waits []time.Duration
		for range 201 { // enough for a stable median
			old := awaitVirtualLeader(t, nodes)
			time.Sleep(time.Second)
			isolate(nodes, old)
			begin := time.Now()
			awaitVirtualLeader(t, slices.Delete(slices.Clone(nodes), old, old+1))
			waits = append(waits, time.Since(begin))
			time.Sleep(time.Second)
			if l, _ := nodes[old].Leadership(); l.Leading {
				t.Error("the isolated leader still leads")
			}
			connect(nodes, old)
			time.Sleep(time.Second)
		}
		slices.Sort(waits)
		t.Logf("min %s, median %s, max %s", waits[0], waits[len(waits)/2], waits[len(waits)-1])
		if median := waits[len(waits)/2]; median > 900*time.Millisecond {
			t.Errorf("half the failovers took more than %s of virtual time, with a heartbeat timeout of 500ms", median)
		}
		closeVirtual(t, nodes)
	})
}

func TestAFollowerThatOnlyLostTheLeaderDeposesNobody(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		leader := awaitVirtualLeader(t, nodes)
		time.Sleep(time.Second)
		term := nodes[leader].server.Raft.Load().CurrentTerm()
		deaf := nodes[(leader+1)%len(nodes)]
		deaf.transport.Disconnect(nodes[leader].transport.LocalAddr())
		nodes[leader].transport.Disconnect(deaf.transport.LocalAddr())
		time.Sleep(10 * time.Minute)
		if l, _ := nodes[leader].Leadership(); !l.Leading || l.Term != term {
			t.Errorf("after ten minutes: %+v, want it to lead in term %d still", l, term)
		}
		closeVirtual(t, nodes)
	})
}
