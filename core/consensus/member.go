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

// Member is one server of the cluster. Its methods are safe for concurrent use at any time: also before the cluster has
// formed, after a fatal error and after Close.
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
	starting      atomic.Bool            // set during raft.NewRaft, whose panics become errors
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

// begin starts the member's goroutines and, if the store belongs to a cluster, Raft.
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

	// Create Raft on a transport that records its progress.
	trans := m.cfg.inject.transport
	receiving := new(atomic.Bool)
	if trans == nil {
		trans = m.stream.NewRaftTransport()
		receiving = &m.stream.ReceivingSnapshot
	}
	wrapped := replication.New(trans, replication.Config{
		Server:    m.server,
		Progress:  m.progress,
		Contacts:  m.contacts,
		Freshness: &m.freshness,
		Tick:      m.cfg.inject.tick,
		Filter:    m.elections.FilterVotes,
		Receiving: receiving,
	})
	r, err := m.newRaft(wrapped)
	if err == nil && m.server.Failure.Failed() { // Raft itself skips a snapshot that it cannot restore
		_ = r.Shutdown()
		err = failstop.ErrFailed
	}
	if err != nil {
		m.server.Tasks.Go(func() { _ = wrapped.Close() }) // Close waits for handshakes, and one may be our caller
		if death, dead := m.Death(); dead {
			err = death.Cause
		}
		return fmt.Errorf("start raft on %s: %w", m.cfg.DataDir, err)
	}

	// Publish it, and start its watchdogs.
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
		&failstop.LogStore{
			LogStore: m.parts.log,
			Ops:      m.ops,
			Progress: m.progress,
			Started:  started,
			Appended: m.proposer.Stored,
		},
		&failstop.StableStore{StableStore: m.parts.stable, Ops: m.ops, Started: started},
		&failstop.SnapshotStore{
			SnapshotStore: m.parts.snapshots,
			Ops:           m.ops,
			Committed:     &m.committed,
			Newest:        &m.snapshots,
			Started:       started,
			Stopping:      m.server.Stopping.Load,
			Record:        func(index uint64) error { return snapshot.Record(m.server.Identity, index) },
		}, trans)
}

// transport returns Raft's transport, or nil until Raft runs.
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

// Close stops the member. It refuses new proposals, gives those in progress their result or Unknown, stops Raft, closes
// the store and unlocks the directory. If ctx ends first, it returns ctx's error and abandons the rest. It does not
// transfer leadership; see TransferLeadership.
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

// shutDown stops Raft and closes the store. It blocks for as long as the disk hangs.
func (m *Member) shutDown() error {
	m.server.Identity.Lock() // waits for a start in progress
	r := m.server.Raft.Load()
	trans := m.raftTransport
	m.server.Identity.Unlock()
	var stopped raft.Future
	if r != nil {
		stopped = r.Shutdown()
	}
	// Closing the transport also ends the RPCs that Raft would wait for. Shutdown does not close it if Raft has already
	// stopped by itself.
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
