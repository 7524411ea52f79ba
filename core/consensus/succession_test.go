package consensus

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/test/testenv"
)

// A leader that is killed is silent, and its port refuses whoever asks.
func TestFollowersOfADeadProcessElectBeforeTheirTimeout(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		for range 20 {
			old := awaitVirtualLeader(t, nodes)
			time.Sleep(5 * time.Second)
			nodes[old].gone.Store(true)
			isolate(nodes, old)
			begin := time.Now()
			rest := slices.Delete(slices.Clone(nodes), old, old+1)
			leader := awaitVirtualLeader(t, rest)
			if took := time.Since(begin); took > 500*time.Millisecond {
				t.Errorf("failover took %s of virtual time, want less than one heartbeat timeout", took)
			}
			if _, err := rest[leader].Propose(t.Context(), say("after")); err != nil {
				t.Error(err)
			}
			nodes[old].gone.Store(false)
			connect(nodes, old)
			time.Sleep(5 * time.Second)
		}
		closeVirtual(t, nodes)
	})
}

// slowVotes delays vote requests, as a slow disk does on which a candidate stores its term.
type slowVotes struct{ *raft.InmemTransport }

func (s slowVotes) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	time.Sleep(60 * time.Millisecond)
	return s.InmemTransport.RequestVote(id, target, args, resp)
}

func TestSuccessionSurvivesSlowVotesAndAShortLog(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const timeout = 2 * time.Second
		nodes := virtualClusterOf(t, 3, func(_ int, cfg *Config) {
			cfg.Timing.Heartbeat = timeout
			cfg.inject.transport = slowVotes{cfg.inject.transport.(*raft.InmemTransport)}
		})
		for round := range 21 {
			old := awaitVirtualLeader(t, nodes)
			time.Sleep(5 * time.Second)
			rest := slices.Delete(slices.Clone(nodes), old, old+1)
			if behind := round % 3; behind < len(rest) {
				nodes[old].transport.Disconnect(rest[behind].transport.LocalAddr())
			}
			if _, err := nodes[old].Propose(t.Context(), say("last")); err != nil {
				t.Fatal(err)
			}
			nodes[old].gone.Store(true)
			isolate(nodes, old)
			begin := time.Now()
			awaitVirtualLeader(t, rest)
			if took := time.Since(begin); took >= timeout {
				t.Errorf("round %d: failover took %s of virtual time, want less than one heartbeat timeout", round, took)
			}
			nodes[old].gone.Store(false)
			connect(nodes, old)
			time.Sleep(15 * time.Second)
		}
		closeVirtual(t, nodes)
	})
}

// A firewall may refuse what a follower dials while the leader's heartbeats arrive.
func TestALeaderThatIsHeardIsFollowedWhateverItsPortSays(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		leader := awaitVirtualLeader(t, nodes)
		time.Sleep(time.Second)
		term := nodes[leader].server.Raft.Load().CurrentTerm()
		for _, n := range nodes {
			n.gone.Store(true)
		}
		time.Sleep(10 * time.Minute)
		if l, _ := nodes[leader].Leadership(); !l.Leading || l.Term != term {
			t.Errorf("after ten minutes: %+v, want it to lead in term %d still", l, term)
		}
		closeVirtual(t, nodes)
	})
}

// Alone, a follower cannot know whether the others have a leader: it asks for votes once
// and leaves the rest to Raft's pre-vote.
func TestAFollowerThatIsCutOffCampaignsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		leader := awaitVirtualLeader(t, nodes)
		time.Sleep(time.Second)
		term := nodes[leader].server.Raft.Load().CurrentTerm()
		alone := (leader + 1) % len(nodes)
		for _, n := range nodes {
			n.gone.Store(true)
		}
		isolate(nodes, alone)
		time.Sleep(time.Minute)
		if got := nodes[alone].server.Raft.Load().CurrentTerm(); got > term+1 {
			t.Errorf("a minute alone took it from term %d to %d", term, got)
		}
		closeVirtual(t, nodes)
	})
}

// Leadership moves and controllers restart, so candidates hold idle connections to processes that no longer exist.
func TestFailoverIsFastAfterRestarts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trioOf(t, func(c *Config) { c.Timing = Timing{} })
		settle := func() {
			for _, n := range nodes {
				n.awaitReady(ReadyOK)
			}
			time.Sleep(time.Second)
		}
		settle()
		for round := range 12 {
			former := leaderOf(t, nodes)
			next := without(nodes, former)[round%2]
			if err := former.TransferLeadership(t.Context(), next.cfg.Name); err != nil {
				t.Fatal(err)
			}
			settle()
			without(without(nodes, former), next)[0].restart()
			settle()
			next.stream.Isolate()
			begin := time.Now()
			leaderOf(t, without(nodes, next))
			if took := time.Since(begin); took > 400*time.Millisecond {
				t.Errorf("round %d: failover took %s of virtual time, want the lease of 250ms and one attempt", round, took)
			}
			next.restart()
			settle()
		}
	})
}
