package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/test/testenv"
)

// slowConn delays its writes while slow returns true.
type slowConn struct {
	net.Conn
	slow func() bool
}

func (c slowConn) Write(p []byte) (int, error) {
	if c.slow() {
		time.Sleep(100 * time.Millisecond)
	}
	return c.Conn.Write(p)
}

// watchWithBlockedAPI runs WatchReachability on the nodes. They cannot reach the API of blocked.
func watchWithBlockedAPI(nodes []*node, blocked *node) {
	for _, n := range nodes {
		n.server.Tasks.Go(func() {
			_ = n.WatchReachability(n.server.Ctx, ReachabilityConfig{
				Agents: new(reach.Agents), Publish: func(reach.Verdict) {},
				ProbeAPI: func(_ context.Context, name, _ string, _ int) error {
					if name == blocked.cfg.Name {
						return errors.New("blocked")
					}
					return nil
				},
			})
		})
	}
}

// The follower that starts the election lacks the latest entries and loses it. The unreachable leader has them all.
func TestAnUnreachableLeaderIsNotElectedAgain(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for round := range 6 { // raft's timeouts are random
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var slowPath atomic.Value
				nodes := trioOf(t, func(c *Config) {
					c.APIAddress = "api-of-" + c.Name
					c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
						conn, err := dialPipe(ctx, address)
						if err != nil {
							return nil, err
						}
						return slowConn{conn, func() bool { return slowPath.Load() == c.Name+address }}, nil
					}
				})
				for _, n := range nodes {
					n.awaitReady(ReadyOK)
				}
				old := leaderOf(t, nodes)
				rest, term := without(nodes, old), old.server.Raft.Load().CurrentTerm()
				slowPath.Store(old.cfg.Name + rest[0].cfg.Advertise)
				watchWithBlockedAPI(rest, old)
				time.Sleep(8 * time.Second)
				old.server.Tasks.Go(func() {
					for retry.Sleep(old.server.Ctx, 70*time.Millisecond) {
						_, _ = old.Propose(old.server.Ctx, say("busy"))
					}
				})
				eventually(t, "the leader's term to end", func() bool { l, _ := old.Leadership(); return !l.Leading || l.Term > term })
				if leaderOf(t, nodes) == old {
					t.Error("the unreachable leader was elected again")
				}
			})
		})
	}
}

// A leader hears of the followers' objections up to one probe interval late. Its transfer must still come before their
// election, or both would move leadership.
func TestALeaderThatGetsReportsHandsOverBeforeAnElection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for phase := time.Duration(0); phase < 2*time.Second; phase += 300 * time.Millisecond {
		t.Run(phase.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var blockedAddress atomic.Value
				nodes := trioOf(t, func(c *Config) {
					c.APIAddress = "api-of-" + c.Name
					c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
						if blockedAddress.Load() == address {
							return nil, errors.New("blocked")
						}
						return dialPipe(ctx, address)
					}
				})
				for _, n := range nodes {
					n.awaitReady(ReadyOK)
				}
				old := leaderOf(t, nodes)
				rest := without(nodes, old)
				blockedAddress.Store(old.cfg.Advertise)
				watchWithBlockedAPI([]*node{old}, &node{})
				time.Sleep(phase)
				// The first successor objects last, so it knows of the quorum's objections before any other member.
				watchWithBlockedAPI(rest[1:], old)
				time.Sleep(2 * time.Second)
				watchWithBlockedAPI(rest[:1], old)
				time.Sleep(15 * time.Second)
				if leaderOf(t, nodes) == old {
					t.Fatal("the unreachable controller still leads")
				}
				for _, n := range rest {
					if n.log.contains("starting an election") {
						t.Errorf("%s did not wait for the transfer", n.cfg.Name)
					}
				}
			})
		})
	}
}
