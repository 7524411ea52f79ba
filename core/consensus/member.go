package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"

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
	"github.com/rowelhq/rowel/core/consensus/internal/replication"
	"github.com/rowelhq/rowel/core/consensus/internal/snapshot"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// Member is one server of the cluster. Its methods may be called at any time, also
// before the cluster has formed and after the member died or was closed.
type Member struct {
	cfg   Config
	parts *parts

	// The state that the components share.
	server      *local.Server
	client      *local.Client
	stream      *transport.Stream // nil with an injected transport
	ops         *failstop.Operations
	level       *fsm.Level
	checkpoints fsm.Checkpoints
	progress    *raftstate.Progress
	contacts    *raftstate.Contacts
	committed   raftstate.Committed
	freshness   raftstate.Freshness
	snapshots   raftstate.NewestSnapshot

	// The components, each of which may call the earlier ones.
	fsm          *fsm.FSM
	removal      *membership.Removal
	paths        *health.Paths
	elections    *election.Manager
	stalls       *failstop.StallWatchdog
	commits      *failstop.CommitWatchdog
	proposer     *proposal.Proposer
	compactor    *snapshot.Compactor
	divergence   *divergence.Checker
	reader       *proposal.Reader
	monitor      *health.Monitor
	reachability *health.Reachability
	membership   *membership.Manager
	discovery    *membership.Discovery
	bootstrap    *bootstrap.Manager

	raftTransport *replication.Transport // guarded by the lock of server.Identity
	starting      atomic.Bool            // raft is being built: its panics are the caller's errors
	cancel        context.CancelFunc
}

// Open locks the data directory, opens or creates its store, and restores the machine, which must be empty. Its error
// wraps ErrLocked, ErrCorrupt or ErrQuarantined if that is the cause.
//
// If the store belongs to a cluster, Open returns when Raft runs. An empty server without peers forms a cluster, unless
// one expects it (see Config.FoundingDelay). Any other forms or joins one in the background; see Status.WaitsFor.
func Open(cfg Config, machine Machine) (*Member, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	open := openParts
	if cfg.inject.parts != nil {
		open = func(Config) (*parts, error) { return cfg.inject.parts() }
	}
	parts, err := open(cfg)
	if err != nil {
		return nil, err
	}
	if err := divergence.CheckQuarantine(parts.identity, cfg.DataDir); err != nil {
		return nil, errors.Join(err, parts.close())
	}
	if err := refuseOrphanedLog(cfg, parts); err != nil {
		return nil, errors.Join(err, parts.close())
	}
	m := newMember(cfg, parts, machine)
	if err := m.begin(); err != nil {
		ctx, cancel := context.WithTimeout(context.Background(), cfg.Timing.Stall)
		defer cancel()
		return nil, errors.Join(err, m.Close(ctx))
	}
	return m, nil
}

// refuseOrphanedLog rejects a store that has Raft state but no cluster ID. It must run before the Raft port
// answers: from then on, peers can add an empty store to their cluster at any moment.
func refuseOrphanedLog(cfg Config, p *parts) error {
	id, err := p.identity.Identity()
	if err != nil || id.Cluster != "" {
		return err
	}
	if empty, err := p.empty(); err != nil || empty {
		return err
	}
	return fmt.Errorf("%s: %w: it has a log but belongs to no cluster", cfg.DataDir, ErrCorrupt)
}

// newMember creates the shared state and the components, and starts nothing.
func newMember(cfg Config, parts *parts, machine Machine) *Member {
	ctx, cancel := context.WithCancel(context.Background())
	m := &Member{cfg: cfg, parts: parts, cancel: cancel, progress: raftstate.NewProgress(), level: fsm.NewLevel(cfg.Level)}
	m.contacts = raftstate.NewContacts(2*cfg.Timing.Election, cfg.Timing.commitTimeout(), cfg.StabilizationTime)
	m.contacts.Heartbeats.Silence = cfg.Timing.Heartbeat / 5 // as raft's longest pause between heartbeats
	m.server = local.NewServer(ctx, local.NewIdentity(parts.identity), failstop.NewLatch(m.isolate), m.progress)
	m.client = &local.Client{
		Server: m.server, Committed: &m.committed, Name: cfg.Name, ClusterName: cfg.Cluster, Advertise: cfg.Advertise,
		APIAddress: cfg.APIAddress, Version: cfg.Version, Level: cfg.Level, Peers: cfg.Peers, BootstrapsAlone: cfg.single(), Short: cfg.Short,
	}
	m.ops = failstop.NewOperations(m.server.Failure, cfg.Timed, machine)
	machine.Reach(m.level.Cluster())
	m.fsm = &fsm.FSM{
		Machine: machine, Ops: m.ops, Progress: m.progress, Committed: &m.committed, Checkpoints: &m.checkpoints,
		Level: m.level, Clock: &fsm.Clock{Now: cfg.Now}, ClusterID: m.server.ClusterID,
		Header: SnapshotHeader{Cluster: cfg.Cluster, Version: cfg.Version},
	}
	m.wire(cfg)
	return m
}

// wire creates the components. Each receives the shared state that it uses, and single functions of the others.
func (m *Member) wire(cfg Config) {
	m.removal = &membership.Removal{
		Server: m.server, Committed: &m.committed, Logger: cfg.Logger, HeartbeatTimeout: cfg.Timing.Heartbeat, Done: make(chan struct{}),
	}
	if cfg.inject.transport == nil {
		m.stream = m.newStream()
		m.client.Stream = m.stream
	}
	m.paths = &health.Paths{Client: m.client, UnreachableAfter: cfg.Timing.unreachable(), Faults: m.faults}
	m.elections = &election.Manager{
		Server: m.server, Client: m.client, Committed: &m.committed, Contacts: m.contacts, Logger: cfg.Logger,
		HeartbeatTimeout: cfg.Timing.Heartbeat, ElectionTimeout: cfg.Timing.Election,
		LeaderLease: cfg.Timing.LeaderLease, UnreachableAfter: cfg.Timing.unreachable(),
		Dial: cfg.Dial, Matrix: m.paths.Matrix, Faults: m.faults, Transport: m.transport,
	}
	m.stalls = &failstop.StallWatchdog{
		Ops: m.ops, Timeout: cfg.Timing.Stall, Notice: cfg.Timing.notice(), Tick: cfg.inject.tick, Stopping: m.server.Stopping.Load,
	}
	m.commits = failstop.NewCommitWatchdog(failstop.CommitConfig{
		ServerID: m.ServerID(), Stalls: m.stalls, Progress: m.progress, Contacts: m.contacts, Logger: cfg.Logger,
		MinTimeout: cfg.Timing.commitTimeout(), Grace: cfg.Timing.commitGrace(),
		IsRepairing: m.parts.keeper.IsRepairing, ForceElection: m.elections.ForceElection,
		SendsProbes: func(id string) bool { return m.stream == nil || m.stream.Peers.Profile(id).Probes },
	})
	m.proposer = proposal.New(proposal.Config{
		Server: m.server, Clock: m.fsm.Clock, Level: m.level, Commits: m.commits,
		EnqueueTimeout: cfg.Timing.Enqueue, Encode: cfg.Encode, Restores: cfg.Restores,
	})
	m.compactor = &snapshot.Compactor{
		Server: m.server, Progress: m.progress, Committed: &m.committed, Contacts: m.contacts, Newest: &m.snapshots, Log: m.parts.log,
		Logger: cfg.Logger, Limits: snapshot.Limits(cfg.Log), Tick: cfg.inject.tick, IsCorrupt: m.parts.keeper.IsTruncated,
	}
	m.divergence = &divergence.Checker{
		Server: m.server, Client: m.client, Committed: &m.committed, Checkpoints: &m.checkpoints, Logger: cfg.Logger,
		DataDir: cfg.DataDir, Now: cfg.Now, Commit: m.proposer.Commit, Call: cfg.inject.ask,
	}
	if m.stream != nil {
		m.divergence.Call = m.stream.Call
	}
	m.reader = &proposal.Reader{
		Server: m.server, Progress: m.progress, Committed: &m.committed, Contacts: m.contacts, Freshness: &m.freshness,
	}
	m.monitor = health.NewMonitor(health.Config{
		Server: m.server, Progress: m.progress, Stalls: m.stalls, Commits: m.commits, Logger: cfg.Logger,
		HeartbeatTimeout: cfg.Timing.Heartbeat, LeaderGrace: cfg.Timing.LeaderGrace, Lease: cfg.Timing.lease(),
		CheckRemoval: m.removal.Check, IsRemoved: m.removal.IsRemoved, SyncedAt: m.reader.SyncedAt, Transfer: m.elections.Transfer,
	})
	m.reachability = &health.Reachability{
		Server: m.server, Paths: m.paths, Contacts: m.contacts, Logger: cfg.Logger,
		TransferTimeout: 2*cfg.Timing.Election + cfg.Timing.Transport, Leadership: m.monitor.Leadership,
		IsRemoved: m.removal.IsRemoved, TransferTo: m.elections.TransferTo, Campaign: m.elections.Campaign,
	}
	m.membership = membership.New(membership.Config{
		Server: m.server, Client: m.client, Committed: &m.committed, Contacts: m.contacts, Progress: m.progress, Level: m.level,
		Logger: cfg.Logger, ElectionTimeout: cfg.Timing.Election, EnqueueTimeout: cfg.Timing.Enqueue, StallTimeout: cfg.Timing.Stall,
		TransportTimeout: cfg.Timing.Transport, PollInterval: cfg.Timing.Poll, CleanupDeadAfter: cfg.CleanupDeadAfter,
		ProbeRaft: m.paths.ProbeRaft, RaftFails: m.paths.RaftFails, Transfer: m.elections.Transfer, Commit: m.proposer.Commit,
	})
	m.discovery = &membership.Discovery{
		Server: m.server, Client: m.client, Removal: m.removal, Logger: cfg.Logger, PollInterval: cfg.Timing.Poll, Pause: cfg.Timing.discoveryPause(),
	}
	m.bootstrap = bootstrap.New(bootstrap.Config{
		Server: m.server, Client: m.client, Committed: &m.committed, Logger: cfg.Logger,
		DataDir: cfg.DataDir, PeersFile: cfg.PeersFile, BootstrapExpect: cfg.BootstrapExpect, JoinOnly: cfg.JoinOnly,
		FoundingDelay: cfg.FoundingDelay, PollInterval: cfg.Timing.Poll, Tick: cfg.inject.tick, Now: cfg.Now,
		StartRaft: m.startRaft, IsRemoved: m.removal.IsRemoved, ObserveMembers: m.removal.Observe,
	})
}

// begin starts the member's goroutines and, if the store has a cluster, raft.
func (m *Member) begin() error {
	id := m.server.Identity.Get()
	m.cfg.Logger.Info("opened store", "server", id.ServerID(), "cluster_id", id.Cluster)
	if err := m.bootstrap.RestoreFence(); err != nil {
		return err
	}
	if m.stream != nil {
		m.stream.Start()
	}
	monitor := m.superviseCore()
	m.server.Tasks.Go(func() { _ = monitor.Run(m.server.Ctx, m.monitor.Run) }) // it returns no error
	m.server.Tasks.Go(m.proposer.Run)
	m.server.Tasks.Go(func() { m.proposer.ProbeCommits(m.server.Ctx) })
	m.server.Tasks.Go(func() { m.membership.Run(m.server.Ctx) })
	m.server.Tasks.Go(func() { m.compactor.Run(m.server.Ctx) })
	m.server.Tasks.Go(func() { m.elections.Run(m.server.Ctx) })
	if m.stream != nil {
		m.server.Tasks.Go(func() { m.discovery.Run(m.server.Ctx) })
		m.server.Tasks.Go(func() { m.bootstrap.CallNeighbors(m.server.Ctx) })
	}
	if m.divergence.Call != nil {
		m.server.Tasks.Go(func() { m.divergence.Run(m.server.Ctx) })
	}
	if id.Cluster == "" {
		return m.bootstrap.Start()
	}
	return m.startRaft()
}

// startRaft starts Raft on a store that belongs to a cluster, unless it runs already.
func (m *Member) startRaft() (err error) {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	if m.server.Raft.Load() != nil || m.server.Stopping.Load() {
		return nil
	}
	m.starting.Store(true)
	defer m.starting.Store(false)
	if err := m.level.CheckLog(m.parts.log); err != nil {
		return fmt.Errorf("start raft on %s: %w", m.cfg.DataDir, err)
	}
	trans, receiving := m.cfg.inject.transport, new(atomic.Bool)
	if trans == nil {
		trans, receiving = m.stream.NewRaftTransport(), &m.stream.ReceivingSnapshot
	}
	wrapped := replication.New(trans, replication.Config{
		Server: m.server, Progress: m.progress, Contacts: m.contacts, Freshness: &m.freshness,
		Tick: m.cfg.inject.tick, Filter: m.elections.FilterVotes, Receiving: receiving,
	})
	r, err := m.newRaft(wrapped)
	if err == nil && m.server.Failure.Failed() { // raft passes over a snapshot that cannot be restored
		_ = r.Shutdown()
		err = failstop.ErrFailed
	}
	if err != nil {
		m.server.Tasks.Go(func() { _ = wrapped.Close() }) // waits for handshakes, one of which may have called
		if death, dead := m.Death(); dead {
			err = death.Cause
		}
		return fmt.Errorf("start raft on %s: %w", m.cfg.DataDir, err)
	}
	m.raftTransport = wrapped
	m.server.Raft.Store(r)
	m.monitor.Attach(r)
	m.server.Tasks.Go(func() { m.stalls.Ping(m.server.Ctx, r) })
	if m.parts.replaced != nil {
		m.server.Tasks.Go(func() { m.stalls.WatchFile(m.server.Ctx, m.parts.replaced) })
	}
	if m.parts.keeper != nil {
		m.server.Tasks.Go(func() { m.stalls.WatchSnapshot(m.server.Ctx, m.parts.keeper.Repair) })
	}
	return nil
}

// newRaft calls raft.NewRaft, which panics on a log entry that cannot be read.
func (m *Member) newRaft(trans raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
			if cause, ok := p.(error); ok {
				err = cause
			}
		}
	}()
	started := func() bool { return !m.starting.Load() }
	conf := m.cfg.raftConfig(raft.ServerID(m.server.ID))
	conf.Logger = failstop.RaftLogger{Logger: m.cfg.Logger.Named("raft"), Failure: m.server.Failure}
	return raft.NewRaft(conf, m.fsm,
		&failstop.LogStore{LogStore: m.parts.log, Ops: m.ops, Progress: m.progress, Started: started, Appended: m.proposer.Stored},
		&failstop.StableStore{StableStore: m.parts.stable, Ops: m.ops, Started: started},
		&failstop.SnapshotStore{
			SnapshotStore: m.parts.snapshots, Ops: m.ops, Committed: &m.committed, Newest: &m.snapshots,
			Started: started, Stopping: m.server.Stopping.Load,
			Record: func(index uint64) error { return snapshot.Record(m.server.Identity, index) },
		}, trans)
}

// transport returns raft's transport, nil until raft runs.
func (m *Member) transport() *replication.Transport {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	return m.raftTransport
}

// ServerID returns name#incarnation: the identity of this member's store.
func (m *Member) ServerID() string { return m.server.ID }

// ClusterID returns the ID of the cluster that the store belongs to, "" for none yet.
func (m *Member) ClusterID() string { return m.server.ClusterID() }

// isolate closes the Raft port after a fatal error, so that the others can elect a leader.
func (m *Member) isolate() {
	if m.stream != nil {
		m.stream.Isolate()
	}
}

// Close stops the member: proposals are refused, those under way get their answer or
// Unknown, Raft stops, the store is closed and the directory released. It returns
// ctx's error, and leaves behind what hangs, if that takes longer than ctx allows. It
// does not hand leadership over; see TransferLeadership.
func (m *Member) Close(ctx context.Context) error {
	m.server.Stopping.Store(true)
	m.proposer.Drain(ctx)
	m.cancel()
	done := make(chan error, 1)
	go func() { done <- m.shutDown() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("close member %s: %w", m.cfg.Name, ctx.Err())
	}
}

// shutDown may block for as long as a disk does.
func (m *Member) shutDown() error {
	m.server.Identity.Lock() // a start that is under way finishes first
	r, trans := m.server.Raft.Load(), m.raftTransport
	m.server.Identity.Unlock()
	var stopped raft.Future
	if r != nil {
		stopped = r.Shutdown()
	}
	// Closing also ends RPCs that raft would wait for. A raft that has stopped by itself
	// closes nothing the second time.
	if trans != nil {
		_ = trans.Close()
	}
	if m.stream != nil {
		_ = m.stream.Close()
	}
	var err error
	if stopped != nil {
		err = stopped.Error()
	}
	m.server.Tasks.Wait()
	return errors.Join(err, m.parts.close())
}
