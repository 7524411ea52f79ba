package e2e

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/wire"
)

// swarm is many agents without jobs. They find the leader as agents do, and speak to it over
// connections of their own.
type swarm struct {
	dial     agent.Dialer
	welcome  atomic.Int32 // how many a leader has welcomed, and not lost
	dials    atomic.Int32
	describe []func(int, *wire.RegisterNode)
}

// newSwarm starts so many agents, which end with the test, and waits until all are welcome.
func newSwarm(t testing.TB, c *cluster, agents int, describe ...func(int, *wire.RegisterNode)) *swarm {
	t.Helper()
	s := &swarm{dial: api.AgentDialer(), describe: describe}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for i := range agents {
		running.Go(func() {
			link := &agent.Link{Controllers: c.addresses(), Logger: hclog.NewNullLogger(), Converse: func(ctx context.Context, address string) (bool, error) {
				return s.converse(ctx, address, i)
			}}
			link.Keep(ctx)
		})
	}
	t.Cleanup(func() { cancel(); running.Wait() })
	s.await(t, agents)
	return s
}

func (s *swarm) await(t testing.TB, agents int) {
	t.Helper()
	eventually(t, hangTimeout, "all agents are welcome", func() bool { return s.welcome.Load() == int32(agents) })
}

// converse registers a node and sends its heartbeats until the stream is lost.
func (s *swarm) converse(ctx context.Context, address string, i int) (welcomed bool, err error) {
	node := fmt.Sprintf("s%04d", i)
	ctx, end := context.WithCancel(ctx)
	defer end()
	s.dials.Add(1)
	stream, err := s.dial(ctx, address)
	if err != nil {
		return false, err
	}
	hello := &wire.AgentHello{Node: &wire.RegisterNode{Name: node, Agent: node, Capacity: &wire.Resources{Cpus: 1, MemoryMib: 1}}}
	for _, describe := range s.describe {
		describe(i, hello.Node)
	}
	if err := stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}}); err != nil {
		_, err = stream.Receive() // it says why
		return false, err
	}
	first, err := stream.Receive()
	if err != nil {
		return false, err
	}
	s.welcome.Add(1)
	defer s.welcome.Add(-1)
	lost := make(chan error, 1)
	go func() {
		for {
			if _, err := stream.Receive(); err != nil {
				lost <- err
				return
			}
		}
	}()
	heartbeat := time.NewTicker(time.Duration(first.GetWelcome().GetHeartbeatSeconds()) * time.Second)
	defer heartbeat.Stop()
	for {
		select {
		case err := <-lost:
			return true, err
		case now := <-heartbeat.C:
			beat := &wire.Heartbeat{SentAt: timestamppb.New(now), LoadAverage: 1, Checks: []*wire.CheckReport{{Check: "disk", Index: 1, Verdict: "fit", InARow: 3}}}
			_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: beat}}) // Receive knows why not
		}
	}
}

// TestAgentsFindTheNextLeaderWithoutAStampede kills the leader of two hundred agents.
func TestAgentsFindTheNextLeaderWithoutAStampede(t *testing.T) {
	t.Parallel()
	const agents = 200
	c := newCluster(t, 3, "")
	s := newSwarm(t, c, agents)
	before := s.dials.Load()
	c.leader().kill()
	eventually(t, hangTimeout, "the agents have lost the leader", func() bool { return s.welcome.Load() < agents })
	s.await(t, agents)
	// A pause that doubles up to 3 s, on average half of that: some eight attempts in the two
	// seconds of an election, and each controller is asked by turns.
	if dials := s.dials.Load() - before; dials > 20*agents {
		t.Errorf("%d agents dialled %d times to find the next leader", agents, dials)
	}
}

// BenchmarkThousandAgents measures what the heartbeats of a thousand agents cost the
// leader, in processors, and how long all of them take to find the next one after it was killed.
func BenchmarkThousandAgents(b *testing.B) {
	const agents, window = 1000, 20 * time.Second
	c := newCluster(b, 3, "")
	idle := processorTime(b, c.leader(), window)
	s := newSwarm(b, c, agents)
	var busy, reconnected time.Duration
	for range b.N {
		busy += processorTime(b, c.leader(), window) - idle
		dead := c.leader()
		began := time.Now()
		dead.kill()
		eventually(b, hangTimeout, "the agents have lost the leader", func() bool { return s.welcome.Load() < agents })
		s.await(b, agents)
		reconnected += time.Since(began)
		dead.start()
		eventually(b, hangTimeout, dead.name+" is ready again", dead.ready)
	}
	b.ReportMetric(busy.Seconds()/window.Seconds()/float64(b.N), "processors")
	b.ReportMetric(reconnected.Seconds()/float64(b.N), "reconnect-s")
	b.ReportMetric(0, "ns/op")
}
