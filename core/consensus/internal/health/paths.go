package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/reach"
)

const (
	pathTick        = 500 * time.Millisecond
	pathProbeEvery  = time.Second
	quietProbeEvery = 2 * time.Second // while no probe is late and there is nothing to report

	// probeBytes exceeds a jumbo frame, so that a path with a wrong MTU fails its probes.
	probeBytes = 10 << 10
)

// Paths probes both ports of every other member, and exchanges reports with it. Ages are counted in ticks, so that a
// pause of this process does not make the others unreachable.
type Paths struct {
	Client           *local.Client
	UnreachableAfter time.Duration       // of failed probes
	Faults           func() reach.Report // this member's; it must not block

	mu     sync.Mutex
	peers  map[string]*peer // guarded by mu, with their contents; by server ID
	own    reach.Report     // guarded by mu
	agents *reach.Agents    // guarded by mu; nil until the first tick
	every  time.Duration    // guarded by mu; between two probes
}

type peer struct {
	api, raft path
	report    *reach.Report // nil: there is no recent one
	reportAge time.Duration
}

// path is the probe state of one port.
type path struct {
	address    string
	silence    time.Duration // since the last successful probe
	sinceProbe time.Duration // since the last probe began
	probing    bool
	err        error // of the last probe
}

// Tick ages the reports and starts the probes that are due.
func (p *Paths) Tick(ctx context.Context, probes *sync.WaitGroup, servers raftstate.Configuration, cfg ReachabilityConfig) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.peers
	p.peers, p.agents = make(map[string]*peer), cfg.Agents
	p.every = quietProbeEvery
	news := p.Faults().Unfitness() > 0 || p.own.Stranded > 0 || len(p.agents.Redirects(p.own.Leader)) > 0
	for _, other := range before {
		if news || other.report == nil || max(other.api.silence, other.raft.silence) >= quietProbeEvery {
			p.every = pathProbeEvery
		}
	}
	for _, s := range servers.Servers {
		id, known := string(s.ID), before[string(s.ID)]
		if id == p.Client.Server.ID {
			continue
		}
		if known == nil {
			known = new(peer)
		}
		p.peers[id] = known
		known.reportAge += pathTick
		if known.reportAge > p.UnreachableAfter {
			known.report = nil
		}
		p.probe(probes, &known.raft, raftstate.AddressOf(s), func(string) error { return p.probeRaft(s, p.Client.Stream.Poll) })
		p.probe(probes, &known.api, p.Client.Profile(id).APIAddress, func(address string) error {
			ctx, cancel := context.WithTimeout(ctx, p.UnreachableAfter)
			defer cancel()
			return cfg.ProbeAPI(ctx, identity.NameOf(id), address, probeBytes)
		})
	}
}

// probe starts a probe if one is due. The caller holds mu.
func (p *Paths) probe(probes *sync.WaitGroup, to *path, address string, send func(address string) error) {
	if address == "" {
		return
	}
	if address != to.address {
		to.address, to.silence, to.sinceProbe = address, 0, quietProbeEvery
	}
	to.silence, to.sinceProbe = to.silence+pathTick, to.sinceProbe+pathTick
	if to.probing || to.sinceProbe < p.every {
		return
	}
	to.probing, to.sinceProbe = true, 0
	probes.Go(func() {
		err := send(address)
		p.mu.Lock()
		defer p.mu.Unlock()
		to.probing, to.err = false, err
		if err == nil {
			to.silence = 0
		}
	})
}

// ProbeRaft sends a large handshake to a server's Raft port, which an older version answers with a small one.
func (p *Paths) ProbeRaft(s raft.Server) error {
	return p.probeRaft(s, func(address string, h transport.Hello) (transport.Reply, error) {
		return p.Client.Stream.Call(address, transport.PurposeIdentity, h)
	})
}

func (p *Paths) probeRaft(s raft.Server, call func(string, transport.Hello) (transport.Reply, error)) error {
	address := raftstate.AddressOf(s)
	h := p.Client.Hello(address)
	h.Padding, h.Reach = strings.Repeat("x", probeBytes), p.report()
	reply, err := call(address, h)
	switch {
	case err != nil:
		return err
	case reply.ServerID != string(s.ID):
		return fmt.Errorf("the controller at %s is %s, not %s", address, reply.ServerID, s.ID)
	case reply.Reach == nil:
		reply.Reach = &reach.Report{Legacy: true}
	}
	p.record(reply.ServerID, reply.Reach)
	return nil
}

// Answer completes the reply to another member's probe.
func (p *Paths) Answer(h transport.Hello, reply *transport.Reply) {
	if h.Cluster != reply.Cluster || h.Padding == "" {
		return
	}
	reply.Padding, reply.Reach = h.Padding[:min(len(h.Padding), probeBytes)], p.report()
	if h.Reach != nil {
		p.record(h.SenderID, h.Reach)
	}
}

// report returns this member's report, or nil if it does not watch its paths.
func (p *Paths) report() *reach.Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.agents == nil {
		return nil
	}
	report := p.ownReport()
	report.Redirects = p.agents.Redirects(report.Leader)
	return &report
}

// ownReport requires mu.
func (p *Paths) ownReport() reach.Report {
	report, limit := p.Faults(), p.UnreachableAfter
	report.Leader, report.Stranded, report.Settled = p.own.Leader, p.own.Stranded, p.own.Settled
	for id, other := range p.peers {
		if other.api.silence > limit {
			report.NoAPI = append(report.NoAPI, id)
		}
		if other.raft.silence > limit {
			report.NoRaft = append(report.NoRaft, id)
		}
	}
	return report
}

// Update changes the part of this member's report that comes neither from probes nor from Faults.
func (p *Paths) Update(change func(*reach.Report)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.own)
}

func (p *Paths) record(id string, report *reach.Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	other := p.peers[id]
	if other == nil {
		return
	}
	other.report, other.reportAge = report, 0
	if report.Leader == p.Client.Name {
		p.agents.Merge(id, report.Redirects)
	}
}

// Matrix returns the recent reports.
func (p *Paths) Matrix(servers raftstate.Configuration) reach.Matrix {
	p.mu.Lock()
	defer p.mu.Unlock()
	reports := map[string]reach.Report{p.Client.Server.ID: p.ownReport()}
	for id, other := range p.peers {
		if other.report != nil {
			reports[id] = *other.report
		}
	}
	return reach.Matrix{Voters: servers.Voters(), Reports: reports}
}

// RaftFails reports whether a member's Raft port fails its probes.
func (p *Paths) RaftFails(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Contains(p.ownReport().NoRaft, id)
}

// failures describes the ports of a member that this one cannot reach.
func (p *Paths) failures(id string) (failures []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	describe := func(port string, to path) {
		cause := "timed out"
		if to.err != nil {
			cause = to.err.Error()
		}
		if to.silence > p.UnreachableAfter {
			failures = append(failures, fmt.Sprintf("%s port at %s (%s)", port, to.address, cause))
		}
	}
	if other := p.peers[id]; other != nil {
		describe("API", other.api)
		describe("Raft", other.raft)
	}
	return failures
}
