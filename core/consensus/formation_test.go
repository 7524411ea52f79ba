package consensus

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestThreeServersStartedInAnyOrderFormOneCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for range 3 {
			configs := trioConfigs(t)
			order := rand.Perm(3)
			t.Logf("order %v", order)
			var nodes []*node
			for _, i := range order {
				nodes = append(nodes, open(t, configs[i]))
			}
			leader := leaderOf(t, nodes)
			leader.propose("one")
			for _, n := range nodes {
				n.awaitReady(ReadyOK)
				if n.ClusterID() != leader.ClusterID() {
					t.Errorf("%s is of cluster %s, %s of %s", n.cfg.Name, n.ClusterID(), leader.cfg.Name, leader.ClusterID())
				}
			}
			for _, n := range nodes {
				n.close()
				n.Member = nil
			}
		}
	})
}

func TestServersWaitForAMissingPeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configs := trioConfigs(t)
		missing := configs[2].Listener.Addr().String()
		_ = configs[2].Listener.Close()
		a, b := open(t, configs[0]), open(t, configs[1])
		for _, n := range []*node{a, b} {
			eventually(t, n.cfg.Name+" to name the missing peer", func() bool {
				return strings.Contains(n.Status().WaitsFor, missing) && n.log.contains(missing)
			})
			if word, ok := n.Ready(); ok || word != ReadyJoining {
				t.Errorf("%s is %q, want joining", n.cfg.Name, word)
			}
			if _, err := n.Propose(t.Context(), say("x")); core.KindOf(err) == core.Internal || err == nil {
				t.Errorf("propose before there is a cluster: %v", err)
			}
		}
		configs[2].Listener = nil
		c := open(t, configs[2])
		leaderOf(t, []*node{a, b, c}).propose("now")
		if n := strings.Count(a.log.String(), "waiting to form or join"); n > 6 {
			t.Errorf("logged the wait %d times, want once a change", n)
		}
	})
}

func TestEmptyServersJoinTheClusterThatHasState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configs := trioConfigs(t)
		alone := configs[0]
		alone.Peers = nil
		seed := open(t, alone)
		seed.awaitReady(ReadyOK)
		seed.propose("a queued job")
		cluster := seed.ClusterID()
		seed.close()
		seed.cfg.Peers = configs[1].Peers
		if err := seed.reopen(); err != nil {
			t.Fatal(err)
		}
		nodes := []*node{seed, open(t, configs[1]), open(t, configs[2])}
		awaitVoters(t, nodes, 3)
		for _, n := range nodes {
			n.awaitReady(ReadyOK)
			if n.ClusterID() != cluster {
				t.Errorf("%s is of cluster %s, want the one that there was, %s", n.cfg.Name, n.ClusterID(), cluster)
			}
			eventually(t, n.cfg.Name+" to hold the job", func() bool { return slices.Equal(n.journal.commands(), []string{"a queued job"}) })
		}
	})
}

func TestServerOfAnotherClusterIsRefusedWithBothIDs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, other := open(t, config(t, "one")), open(t, config(t, "other"))
		one.awaitReady(ReadyOK)
		other.awaitReady(ReadyOK)
		h, err := one.client.RaftHello(other.ServerID(), other.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		for _, target := range []string{other.ServerID(), other.ServerID(), "other#whose-disk-had-its-place"} {
			h.TargetID = target
			_, err = one.stream.Call(other.cfg.Advertise, transport.PurposeRaft, h)
			if err == nil || !strings.Contains(err.Error(), one.ClusterID()) || !strings.Contains(err.Error(), other.ClusterID()) {
				t.Fatalf("answer %v, want a refusal that names both clusters", err)
			}
		}
		if n := strings.Count(other.log.String(), "refusing connection"); n != 1 {
			t.Errorf("logged the refusal %d times, want once", n)
		}
	})
}

func TestConnectionMeantForAnotherServerIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		n.awaitReady(ReadyOK)
		h, err := n.client.RaftHello("solo#before-the-wipe", n.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeRaft, h); err == nil || !strings.Contains(err.Error(), "before-the-wipe") {
			t.Fatalf("answer %v, want a refusal", err)
		}
	})
}

func TestPreparedStoreTakesALaterProposal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configs := trioConfigs(t)
		n := open(t, configs[2])
		propose := func(cluster string) error {
			h := transport.Hello{
				ClusterName: "test", SenderID: "a#1", SenderAddress: configs[0].Advertise, TargetID: n.ServerID(),
				Propose: &identity.Proposal{Cluster: cluster, Proposer: "a#1", Servers: []identity.Server{
					{ID: "a#1", Address: configs[0].Advertise},
					{ID: "b#1", Address: configs[1].Advertise},
					{ID: n.ServerID(), Address: n.cfg.Advertise},
				}},
			}
			_, err := n.stream.Call(n.cfg.Advertise, transport.PurposePrepare, h)
			return err
		}
		for _, cluster := range []string{"first", "second"} {
			if err := propose(cluster); err != nil {
				t.Fatal(err)
			}
		}
		n.restart() // what was prepared is on disk
		if got := n.client.Reply().Pending; got != "second" {
			t.Fatalf("prepared for %q, want the later proposal", got)
		}
		join := transport.Hello{Cluster: "second", SenderID: "a#1", TargetID: n.ServerID()}
		stranger := join
		stranger.Cluster = "first"
		if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeRaft, stranger); err == nil {
			t.Error("joined a cluster that it is not prepared for")
		}
		if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeRaft, join); err != nil {
			t.Fatalf("join: %v", err)
		}
		if n.ClusterID() != "second" {
			t.Errorf("belongs to %q", n.ClusterID())
		}
		if err := propose("third"); err == nil {
			t.Error("a server with a cluster was prepared for another")
		}
		for _, cfg := range configs[:2] {
			_ = cfg.Listener.Close()
		}
	})
}

func TestServersThatDisagreeOnThePeersWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configs := trioConfigs(t)
		configs[1].Peers = []string{configs[0].Advertise, configs[1].Advertise, "127.0.0.1:1"}
		nodes := []*node{open(t, configs[0]), open(t, configs[1]), open(t, configs[2])}
		eventually(t, "the disagreement to be named", func() bool {
			return strings.Contains(nodes[0].Status().WaitsFor, "must be the same")
		})
		for _, n := range nodes {
			if n.ClusterID() != "" {
				t.Errorf("%s formed a cluster", n.cfg.Name)
			}
		}
	})
}

// TestServerUnderAnotherNameInItsPeersIsToldSo: it cannot know that the peer which
// answers as itself was to be the address it advertises.
func TestServerUnderAnotherNameInItsPeersIsToldSo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		alias := func(own string) string { return "[::ffff:" + strings.Replace(own, ":", "]:", 1) } // IPv4-mapped
		for says, first := range map[string]func(own string) []string{
			"set raft.advertise to":                  func(own string) []string { return []string{alias(own)} },
			"raft.peers lists this controller twice": func(own string) []string { return []string{own, alias(own)} },
		} {
			configs := trioConfigs(t)
			peers := append(first(configs[0].Advertise), configs[1].Advertise, configs[2].Advertise)
			var nodes []*node
			for i := range configs {
				configs[i].Peers = peers
				nodes = append(nodes, open(t, configs[i]))
			}
			eventually(t, "the server to say "+says, func() bool { return strings.Contains(nodes[0].Status().WaitsFor, says) })
			for _, n := range nodes {
				if n.ClusterID() != "" {
					t.Errorf("%s formed a cluster", n.cfg.Name)
				}
			}
		}
	})
}

func TestGarbageOnThePortHarmsNothing(t *testing.T) {
	t.Parallel()
	n := open(t, overTCP(t, config(t, "solo"))[0])
	n.awaitReady(ReadyOK)
	garbage := make([]byte, 1<<20)
	for i := range garbage {
		garbage[i] = byte(rand.IntN(256))
	}
	header := []byte("RWLR\x01\x01\xff\xff\xff\xff") // a handshake that announces 4 GiB
	for _, prefix := range [][]byte{nil, header, []byte("GET / HTTP/1.1\r\n\r\n")} {
		conn, err := net.Dial("tcp", n.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
		_, _ = conn.Write(append(append([]byte{}, prefix...), garbage...)) // may be reset half way
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Error("garbage got an answer")
		}
		_ = conn.Close()
	}
	n.propose("still here")
}

func TestSilentConnectionIsClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Timing.Transport = 50 * time.Millisecond
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		conn, err := dialPipe(t.Context(), n.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close() //nolint:errcheck
		_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read from a silent connection: %v, want it closed", err)
		}
	})
}

// The peers are already waiting, and form the cluster as soon as the last server's port answers.
func TestServerThatJoinsDuringItsStartupIsNotReportedCorrupt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		configs := trioConfigs(t)
		slices.SortFunc(configs, func(a, b Config) int { return strings.Compare(a.Advertise, b.Advertise) }) // proposer first
		configs[2].inject.wrap = func(p *parts) {
			empty := p.empty
			p.empty = func() (bool, error) {
				time.Sleep(500 * time.Millisecond)
				return empty()
			}
		}
		open(t, configs[0])
		open(t, configs[1])
		open(t, configs[2]).awaitReady(ReadyOK)
	})
}
