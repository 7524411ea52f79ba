package consensus

import (
	"context"

	"github.com/rowelhq/rowel/core/consensus/internal/bootstrap"
	"github.com/rowelhq/rowel/core/consensus/internal/divergence"
	"github.com/rowelhq/rowel/core/consensus/internal/election"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/health"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/membership"
	"github.com/rowelhq/rowel/core/consensus/internal/proposal"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapshot"
)

// newMember creates the shared state and the components, and starts nothing.
func newMember(cfg Config, parts *parts, machine Machine) *Member {
	ctx, cancel := context.WithCancel(context.Background())
	level := fsm.NewLevel(cfg.Level)
	level.Served = cfg.ServedLevel
	m := &Member{
		cfg:      cfg,
		parts:    parts,
		cancel:   cancel,
		progress: raftstate.NewProgress(),
		level:    level,
	}
	m.contacts = raftstate.NewContacts(2*cfg.Timing.Election, cfg.Timing.commitTimeout(), cfg.StabilizationTime)
	m.contacts.Heartbeats.Silence = cfg.Timing.Heartbeat / 5 // Raft's longest pause between heartbeats
	m.server = local.NewServer(ctx, local.NewIdentity(parts.identity), failstop.NewLatch(m.isolate), m.progress)
	m.client = &local.Client{
		Server:          m.server,
		Committed:       &m.committed,
		Name:            cfg.Name,
		ClusterName:     cfg.Cluster,
		Advertise:       cfg.Advertise,
		APIAddress:      cfg.APIAddress,
		Version:         cfg.Version,
		Level:           cfg.Level,
		Peers:           cfg.Peers,
		BootstrapsAlone: cfg.single(),
		Short:           cfg.Short,
	}
	m.ops = failstop.NewOperations(m.server.Failure, cfg.Timed, machine)
	machine.Reach(m.level.Cluster())
	m.fsm = &fsm.FSM{
		Machine:     machine,
		Ops:         m.ops,
		Progress:    m.progress,
		Committed:   &m.committed,
		Checkpoints: &m.checkpoints,
		Level:       m.level,
		Clock:       &fsm.Clock{Now: cfg.Now},
		ClusterID:   m.server.ClusterID,
		Header:      SnapshotHeader{Cluster: cfg.Cluster, Version: cfg.Version},
	}
	m.wire(cfg)
	return m
}

// wire creates the components in dependency order. Each receives the shared state that it uses, and single functions of
// the earlier ones.
func (m *Member) wire(cfg Config) {
	m.wireElections(cfg)
	m.wireWrites(cfg)
	m.wireReadiness(cfg)
	m.wireMembership(cfg)
}

// wireElections creates the Raft port, and the components that decide who may lead.
func (m *Member) wireElections(cfg Config) {
	m.removal = &membership.Removal{
		Server:           m.server,
		Committed:        &m.committed,
		Logger:           cfg.Logger,
		HeartbeatTimeout: cfg.Timing.Heartbeat,
		Done:             make(chan struct{}),
	}
	if cfg.inject.transport == nil {
		m.stream = m.newStream()
		m.client.Stream = m.stream
	}
	m.paths = &health.Paths{Client: m.client, UnreachableAfter: cfg.Timing.unreachable(), Faults: m.faults}
	m.elections = &election.Manager{
		Server:           m.server,
		Client:           m.client,
		Committed:        &m.committed,
		Contacts:         m.contacts,
		Logger:           cfg.Logger,
		HeartbeatTimeout: cfg.Timing.Heartbeat,
		ElectionTimeout:  cfg.Timing.Election,
		LeaderLease:      cfg.Timing.LeaderLease,
		UnreachableAfter: cfg.Timing.unreachable(),
		Dial:             cfg.Dial,
		Matrix:           m.paths.Matrix,
		Faults:           m.faults,
		Transport:        m.transport,
	}
}

// wireWrites creates the write path, with its watchdogs, compaction and the divergence check.
func (m *Member) wireWrites(cfg Config) {
	m.stalls = &failstop.StallWatchdog{
		Ops:      m.ops,
		Timeout:  cfg.Timing.Stall,
		Notice:   cfg.Timing.notice(),
		Tick:     cfg.inject.tick,
		Stopping: m.server.Stopping.Load,
	}
	m.commits = failstop.NewCommitWatchdog(failstop.CommitConfig{
		ServerID:      m.ServerID(),
		Stalls:        m.stalls,
		Progress:      m.progress,
		Contacts:      m.contacts,
		Logger:        cfg.Logger,
		MinTimeout:    cfg.Timing.commitTimeout(),
		Grace:         cfg.Timing.commitGrace(),
		IsRepairing:   m.parts.keeper.IsRepairing,
		ForceElection: m.elections.ForceElection,
		SendsProbes:   func(id string) bool { return m.stream == nil || m.stream.Peers.Profile(id).Probes },
	})
	m.proposer = proposal.New(proposal.Config{
		Server:         m.server,
		Clock:          m.fsm.Clock,
		Level:          m.level,
		Commits:        m.commits,
		EnqueueTimeout: cfg.Timing.Enqueue,
		Encode:         cfg.Encode,
		Restores:       cfg.Restores,
		Weight:         cfg.Weight,
	})
	m.compactor = &snapshot.Compactor{
		Server:    m.server,
		Progress:  m.progress,
		Committed: &m.committed,
		Contacts:  m.contacts,
		Newest:    &m.snapshots,
		Log:       m.parts.log,
		Logger:    cfg.Logger,
		Limits:    snapshot.Limits(cfg.Log),
		Tick:      cfg.inject.tick,
		IsCorrupt: m.parts.keeper.IsTruncated,
	}
	m.divergence = &divergence.Checker{
		Server:      m.server,
		Client:      m.client,
		Committed:   &m.committed,
		Checkpoints: &m.checkpoints,
		Logger:      cfg.Logger,
		DataDir:     cfg.DataDir,
		Now:         cfg.Now,
		Commit:      m.proposer.Commit,
		Call:        cfg.inject.ask,
	}
	if m.stream != nil {
		m.divergence.Call = m.stream.Call
	}
}

// wireReadiness creates the read barrier, and the monitors of readiness and reachability.
func (m *Member) wireReadiness(cfg Config) {
	m.reader = &proposal.Reader{
		Server:    m.server,
		Progress:  m.progress,
		Committed: &m.committed,
		Contacts:  m.contacts,
		Freshness: &m.freshness,
	}
	m.monitor = health.NewMonitor(health.Config{
		Server:           m.server,
		Progress:         m.progress,
		Stalls:           m.stalls,
		Commits:          m.commits,
		Logger:           cfg.Logger,
		HeartbeatTimeout: cfg.Timing.Heartbeat,
		LeaderGrace:      cfg.Timing.LeaderGrace,
		Lease:            cfg.Timing.lease(),
		CheckRemoval:     m.removal.Check,
		IsRemoved:        m.removal.IsRemoved,
		IsServed:         m.level.IsServed,
		SyncedAt:         m.reader.SyncedAt,
		Transfer:         m.elections.Transfer,
	})
	m.reachability = &health.Reachability{
		Server:          m.server,
		Paths:           m.paths,
		Contacts:        m.contacts,
		Logger:          cfg.Logger,
		TransferTimeout: 2*cfg.Timing.Election + cfg.Timing.Transport,
		Leadership:      m.monitor.Leadership,
		IsRemoved:       m.removal.IsRemoved,
		TransferTo:      m.elections.TransferTo,
		Campaign:        m.elections.Campaign,
	}
}

// wireMembership creates the components that bootstrap the cluster and change its members.
func (m *Member) wireMembership(cfg Config) {
	m.membership = membership.New(membership.Config{
		Server:           m.server,
		Client:           m.client,
		Committed:        &m.committed,
		Contacts:         m.contacts,
		Progress:         m.progress,
		Level:            m.level,
		Logger:           cfg.Logger,
		ElectionTimeout:  cfg.Timing.Election,
		EnqueueTimeout:   cfg.Timing.Enqueue,
		StallTimeout:     cfg.Timing.Stall,
		TransportTimeout: cfg.Timing.Transport,
		PollInterval:     cfg.Timing.Poll,
		CleanupDeadAfter: cfg.CleanupDeadAfter,
		ProbeRaft:        m.paths.ProbeRaft,
		RaftFails:        m.paths.RaftFails,
		Transfer:         m.elections.Transfer,
		Commit:           m.proposer.Commit,
	})
	m.discovery = &membership.Discovery{
		Server:       m.server,
		Client:       m.client,
		Removal:      m.removal,
		Logger:       cfg.Logger,
		PollInterval: cfg.Timing.Poll,
		Pause:        cfg.Timing.discoveryPause(),
	}
	m.bootstrap = bootstrap.New(bootstrap.Config{
		Server:          m.server,
		Client:          m.client,
		Committed:       &m.committed,
		Logger:          cfg.Logger,
		DataDir:         cfg.DataDir,
		PeersFile:       cfg.PeersFile,
		BootstrapExpect: cfg.BootstrapExpect,
		JoinOnly:        cfg.JoinOnly,
		FoundingDelay:   cfg.FoundingDelay,
		PollInterval:    cfg.Timing.Poll,
		Tick:            cfg.inject.tick,
		Now:             cfg.Now,
		StartRaft:       m.startRaft,
		IsRemoved:       m.removal.IsRemoved,
		ObserveMembers:  m.removal.Observe,
	})
}
