package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/semaphore"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	nodeCPUs      = 64
	nodeMemoryMiB = 256 << 10

	welcomeTimeout = 10 * time.Second // as the real agent's
)

// fleet is all simulated agents.
type fleet struct {
	ledger     *ledger
	handshakes *semaphore.Weighted
	sessions   map[string]*atomic.Int64 // by address; a lost one counts until its agent knows the next leader
	dials      atomic.Int64
	failure    atomic.Pointer[error] // of the last attempt to connect
}

// node is a simulated agent with its own certificate and connection. It finds the leader as the real agent does.
type node struct {
	fleet *fleet
	name  string
	dial  agent.Dialer
	ended chan struct{} // holds a token while a job's end may be unsent

	connecting bool // it holds one of the fleet's handshakes; only converse
	invited    bool // its next session is on a standby connection, and needs none; only converse

	mu   sync.Mutex
	jobs map[core.JobID]*attempt // guarded by mu; until the end is acknowledged
}

type attempt struct {
	number      uint32
	ended, sent bool
}

// startFleet starts agents that run until ctx is done.
func startFleet(ctx context.Context, c *cluster, l *ledger) (*fleet, error) {
	ca := filepath.Join(c.Work, "tls", "ca.pem")
	authority, err := pki.OpenAuthority(ca, filepath.Join(c.Work, "tls", "ca.key"))
	if err != nil {
		return nil, err
	}
	root, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	trust, err := pki.ReadTrust("rowel", root)
	if err != nil {
		return nil, err
	}
	f := &fleet{ledger: l, handshakes: semaphore.NewWeighted(int64(cmp.Or(c.Handshakes, c.Nodes)))}
	f.sessions = map[string]*atomic.Int64{}
	for _, address := range c.addresses() {
		f.sessions[address] = new(atomic.Int64)
	}
	nodes := make([]*node, c.Nodes)
	for i := range nodes {
		n := &node{fleet: f, name: fmt.Sprintf("n%05d", i), ended: make(chan struct{}, 1), jobs: map[core.JobID]*attempt{}}
		certificate, err := issue(authority, n.name)
		if err != nil {
			return nil, err
		}
		n.dial = api.StandbyDialer(ctx, apiclient.WithTLS(trust.Client(func() *tls.Certificate { return &certificate })))
		nodes[i] = n
	}
	for _, n := range nodes {
		go (&agent.Link{Controllers: c.addresses(), Converse: n.converse, Logger: hclog.NewNullLogger()}).Keep(ctx)
	}
	return f, nil
}

// await waits until all agents have a session with one controller, and logs its progress every ten seconds.
func (f *fleet) await(ctx context.Context, nodes int) error {
	logged := time.Now()
	return await(ctx, "all agents to connect", func() bool {
		var connected int64
		for _, count := range f.sessions {
			connected = max(connected, count.Load())
		}
		if failure := f.failure.Load(); failure != nil && time.Since(logged) > 10*time.Second {
			logged = time.Now()
			progress("%d agents connected after %d attempts; last failure: %v", connected, f.dials.Load(), *failure)
		}
		return connected == int64(nodes)
	})
}

func issue(authority *pki.Authority, name string) (tls.Certificate, error) {
	signer, key, err := pki.NewKey()
	if err != nil {
		return tls.Certificate{}, err
	}
	terms := pki.Terms{Holder: pki.Holder{Cluster: "rowel", Role: pki.Agent, Name: name}, Life: 365 * 24 * time.Hour}
	certificate, err := authority.Issue(terms, signer.Public(), time.Now())
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// converse holds one session with a controller.
func (n *node) converse(ctx context.Context, address string) (welcomed bool, err error) {
	if !n.connecting && !n.invited {
		if err := n.fleet.handshakes.Acquire(ctx, 1); err != nil {
			return false, err
		}
		n.connecting = true
	}
	defer func() { // a redirected agent keeps its turn, or all would ask a follower before the first asks the leader
		redirect := new(agent.NotLeaderError)
		if !errors.As(err, &redirect) || redirect.Leader == "" {
			n.endTurn()
		}
		n.invited = welcomed && redirect.Leader != ""
	}()
	n.fleet.dials.Add(1)
	defer func() { n.fleet.failure.Store(&err) }()
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	impatience := time.AfterFunc(welcomeTimeout, hangUp)
	defer impatience.Stop()
	stream, err := n.dial(ctx, address)
	if err != nil {
		return false, err
	}
	_ = stream.Send(n.hello()) // Receive returns the cause of a failure
	first, err := stream.Receive()
	if err != nil {
		return false, err
	}
	if !impatience.Stop() || first.GetWelcome() == nil {
		return false, errors.New("no welcome")
	}
	n.endTurn()
	n.fleet.sessions[address].Add(1)
	defer n.fleet.sessions[address].Add(-1)
	var sender sync.WaitGroup
	sender.Go(func() { n.send(ctx, stream, time.Duration(first.GetWelcome().GetHeartbeatSeconds())*time.Second) })
	defer func() { hangUp(); sender.Wait() }()
	for {
		message, err := stream.Receive()
		if err != nil {
			return true, err
		}
		n.handle(message)
	}
}

func (n *node) endTurn() {
	if n.connecting {
		n.connecting = false
		n.fleet.handshakes.Release(1)
	}
}

func (n *node) hello() *wire.AgentMessage {
	hello := &wire.AgentHello{UnequalShares: true, Node: &wire.RegisterNode{
		Name: n.name, Agent: n.name, BootId: n.name, Capacity: &wire.Resources{Cpus: nodeCPUs, MemoryMib: nodeMemoryMiB},
	}}
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, a := range n.jobs {
		hello.Running = append(hello.Running, &wire.RunningJob{Job: uint64(id), Attempt: a.number})
		a.sent = false
	}
	return &wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}}
}

// send sends reports and heartbeats. A failure ends the session through Receive.
func (n *node) send(ctx context.Context, stream agent.Stream, interval time.Duration) {
	heartbeat := time.NewTicker(interval)
	defer heartbeat.Stop()
	for {
		if reports := n.unsent(); len(reports) > 0 {
			_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: &wire.JobReports{Reports: reports}}})
		}
		select {
		case <-ctx.Done():
			return
		case <-n.ended:
		case <-heartbeat.C:
			beat := &wire.Heartbeat{SentAt: timestamppb.Now(), LoadAverage: nodeCPUs}
			_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: beat}})
		}
	}
}

func (n *node) unsent() (reports []*wire.JobReport) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, a := range n.jobs {
		if a.ended && !a.sent {
			a.sent = true
			reports = append(reports, wire.FromReport(core.JobReport{Job: id, Attempt: a.number, State: core.JobCompleted}))
		}
	}
	return reports
}

func (n *node) handle(message *wire.ControllerMessage) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch kind := message.GetKind().(type) {
	case *wire.ControllerMessage_Launch:
		job := kind.Launch.GetJob()
		n.jobs[core.JobID(job.GetId())] = &attempt{number: job.GetAttempt()}
		n.fleet.ledger.launched(n, kind.Launch)
	case *wire.ControllerMessage_Ack:
		for _, job := range kind.Ack.GetJobs() {
			delete(n.jobs, core.JobID(job.GetJob()))
			n.fleet.ledger.acknowledged(core.JobID(job.GetJob()))
		}
	case *wire.ControllerMessage_Terminate:
		// After a failover, the leader also terminates jobs whose end only its predecessor has seen.
		if a := n.jobs[core.JobID(kind.Terminate.GetJob())]; a != nil && !a.ended {
			n.fleet.ledger.fault("job %d was terminated: %s", kind.Terminate.GetJob(), kind.Terminate.GetWhy())
		}
	}
}

// end ends a job. It is reported as soon as the node has a session.
func (n *node) end(id core.JobID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.jobs[id].ended = true
	select {
	case n.ended <- struct{}{}:
	default:
	}
}
