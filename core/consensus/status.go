package consensus

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/health"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
)

// Status is the member in figures, for people and for metrics.
type Status struct {
	ServerID  string // name#incarnation
	ClusterID string // "" before the store belongs to a cluster
	State     string // "Follower", "Candidate", "Leader", "Shutdown"; "Joining" before Raft runs
	Ready     string // the word of Ready
	WaitsFor  string // what the forming or joining of the cluster waits for, "" for nothing

	Warnings []string // problems that an operator should correct, each with its remedy

	Term          uint64
	LastIndex     uint64 // of the log
	CommitIndex   uint64
	AppliedIndex  uint64 // of the state machine itself, not of its queue
	SnapshotIndex uint64
	SnapshotBytes int64 // of the newest snapshot on disk, 0 for none

	LeaderContact time.Time // when this follower last heard its leader; zero for never, or for the leader itself

	CheckpointIndex uint64 // the last entry at which this server noted its state for comparison; 0 for none since it started
	AgreedIndex     uint64 // the last one at which most voters held the same; 0 if this member does not lead
	Dissenters      int    // servers that held something else then; likewise

	Leadership Leadership
	Servers    []Server // the newest configuration, the leader first, then by name
}

// Server describes one server of the Raft configuration: its ID, Name, Address and role, and on the leader also its
// LastContact, Lag and Health.
type Server = raftstate.Server

// The words for a server's health.
const (
	HealthOK          = "ok"
	HealthCatchingUp  = "catching-up" // it lacks more than 250 entries, or answers heartbeats but receives no entries
	HealthUnreachable = "unreachable" // it does not answer
	HealthUnstable    = "unstable"    // it answers again, but not for long
	HealthLowDisk     = "low-disk"    // see Server.LowSpace
	HealthNoHistory   = "no-history"  // see Server.NoHistory
	HealthUnknown     = "unknown"     // this member does not lead
)

// Status returns the member's figures. It reads memory only.
func (m *Member) Status() Status {
	id := m.server.Identity.Get()
	word, _ := m.Ready()
	leadership, _ := m.Leadership()
	s := Status{
		ServerID: id.ServerID(), ClusterID: id.Cluster, State: "Joining",
		Ready: word, WaitsFor: *m.server.WaitsFor.Load(), Leadership: leadership,
	}
	r := m.server.Raft.Load()
	if r == nil {
		return s
	}
	s.Warnings = m.warnings(r)
	s.State = r.State().String()
	s.Term = r.CurrentTerm()
	s.CheckpointIndex = m.checkpoints.Last()
	if s.Leadership.Leading {
		s.AgreedIndex, s.Dissenters = m.divergence.Agreed.Load(), int(m.divergence.Dissenters.Load())
	}
	s.LastIndex = r.LastIndex()
	s.CommitIndex = r.CommitIndex()
	s.AppliedIndex = m.progress.Applied(s.CommitIndex)
	s.SnapshotIndex, _ = strconv.ParseUint(r.Stats()["last_snapshot_index"], 10, 64)
	s.SnapshotBytes = m.SnapshotBytes()
	if !s.Leadership.Leading {
		s.LeaderContact = r.LastContact()
	}
	for _, server := range raftstate.Latest(r).Servers {
		s.Servers = append(s.Servers, m.describeServer(r, server))
	}
	slices.SortFunc(s.Servers, func(a, b Server) int {
		switch {
		case a.Leader != b.Leader && a.Leader:
			return -1
		case a.Leader != b.Leader:
			return 1
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return s
}

// SnapshotBytes returns the size of the newest snapshot on disk, or 0. It reads memory only.
func (m *Member) SnapshotBytes() int64 { return m.snapshots.Get().Bytes }

// warnings lists the problems of a running member.
func (m *Member) warnings(r *raft.Raft) []string {
	if err := m.Fenced(); err != nil {
		return []string{err.Error()}
	}
	warnings := m.bootstrap.Warnings(raftstate.Latest(r))
	if stall := m.commits.Stall(); stall != "" {
		warnings = append(warnings, stall)
	}
	for _, s := range raftstate.Latest(r).Servers {
		id := string(s.ID)
		if m.contacts.IsAnswering(id) && !m.contacts.IsReplicating(id) && time.Since(m.contacts.Get(id).Since) > m.contacts.ReplicationGap {
			warnings = append(warnings, "controller "+identity.NameOf(id)+" answers heartbeats but receives no log entries: check its log and the leader's")
		}
	}
	return warnings
}

// describeServer adds this member's knowledge of a server to its entry in the configuration.
func (m *Member) describeServer(r *raft.Raft, server raft.Server) Server {
	_, leader := r.LeaderWithID()
	s := raftstate.Describe(server)
	s.Leader, s.Health = server.ID == leader, HealthUnknown
	self := s.ID == m.ServerID()
	if self {
		s.APIAddress, s.Version = m.cfg.APIAddress, m.cfg.Version
	} else {
		p := m.client.Profile(s.ID)
		s.APIAddress, s.Version = p.APIAddress, p.Version
	}
	if r.State() != raft.Leader {
		return s
	}
	storage := m.faults()
	s.LastContact, s.MatchIndex = time.Now(), r.LastIndex()
	if !self {
		c := m.contacts.Get(s.ID)
		s.LastContact, s.MatchIndex, s.Lag = c.At, c.Match, m.contacts.Lag(r, s.ID)
		storage = m.paths.Matrix(raftstate.Configuration{}).Reports[s.ID]
	}
	s.LowSpace, s.NoHistory = storage.LowSpace, storage.NoHistory
	switch {
	case !self && !m.contacts.IsAnswering(s.ID):
		s.Health = HealthUnreachable
	case s.Lag > raftstate.MaxLag, s.Lag > 0 && !m.contacts.IsReplicating(s.ID):
		s.Health = HealthCatchingUp
	case s.LowSpace:
		s.Health = HealthLowDisk
	case s.NoHistory:
		s.Health = HealthNoHistory
	case !self && !m.contacts.IsStable(s.ID):
		s.Health = HealthUnstable
	default:
		s.Health = HealthOK
	}
	return s
}

// Time returns cluster time: the time that this member, as the leader, would give an entry now.
func (m *Member) Time() time.Time { return m.fsm.Clock.Read() }

// PreviousTermEnd returns when an earlier leader last appended a command or probe, by that leader's clock: the
// start of the outage that the current term ended. It reads the log, and returns zero once that entry is compacted.
func (m *Member) PreviousTermEnd() time.Time { return m.progress.PreviousTermEnd(m.parts.log) }

// The readiness states.
const (
	ReadyOK         = local.ReadyOK
	ReadyDead       = local.ReadyDead       // see Death
	ReadyStopping   = local.ReadyStopping   // Close was called
	ReadyJoining    = local.ReadyJoining    // the store belongs to no cluster yet, or has not got the entry that makes it a member
	ReadyRemoved    = local.ReadyRemoved    // the cluster's configuration does not have this server any more
	ReadyRestoring  = local.ReadyRestoring  // the state machine takes on a snapshot
	ReadyStalled    = local.ReadyStalled    // the store, the state machine or Raft's main loop hangs, or no entry commits
	ReadyNoLeader   = local.ReadyNoLeader   // none is known, or a leader has not confirmed itself
	ReadyCatchingUp = local.ReadyCatchingUp // entries committed before the start are not applied yet
	ReadySplitBrain = local.ReadySplitBrain // see Fenced
)

// Ready returns the readiness state, and whether this member can serve requests. It never blocks.
func (m *Member) Ready() (word string, ok bool) { return m.server.Ready() }

// ReadyChanged delivers a value, to one receiver, after Ready has changed in a running member.
func (m *Member) ReadyChanged() <-chan struct{} { return m.monitor.ReadyChanged }

// Fenced returns why this member has left service as the founder of an accidental second cluster, or nil. A fenced
// member stays live and keeps its store, but leads, commits and replicates nothing. The error's kind is Unavailable.
func (m *Member) Fenced() error { return m.server.Fenced() }

// faults returns the part of this member's report that says how fit it is to lead.
func (m *Member) faults() reach.Report {
	return reach.Report{LowSpace: m.cfg.Short(), NoHistory: m.cfg.HistoryFails(), Condition: m.cfg.Condition()}
}

// PeerConditions returns what the other members have recently reported of themselves, by name. It reads memory only.
func (m *Member) PeerConditions() map[string]reach.Condition {
	conditions := map[string]reach.Condition{}
	for id, report := range m.paths.Matrix(raftstate.Configuration{}).Reports {
		if id != m.ServerID() {
			conditions[identity.NameOf(id)] = report.Condition
		}
	}
	return conditions
}

// Leadership describes the leader as this member knows it: LeaderID, LeaderName, LeaderAddress and Term. Leading is set if
// this member leads and has applied everything that its predecessors committed.
type Leadership = health.Leadership

// Leadership returns the current leadership and a channel that closes when it changes. It trails Raft by some
// milliseconds. A failed or closed member does not lead.
func (m *Member) Leadership() (Leadership, <-chan struct{}) { return m.monitor.Leadership() }

// ReachabilityConfig connects WatchReachability to the API server. Its fields ProbeAPI, Agents and Publish are required.
type ReachabilityConfig = health.ReachabilityConfig

// WatchReachability probes the other members until ctx is done, and moves leadership away from a leader that they or the
// agents cannot reach. Raft does not notice that, because it uses only the leader's outgoing connections.
func (m *Member) WatchReachability(ctx context.Context, cfg ReachabilityConfig) error {
	return m.reachability.Watch(ctx, cfg)
}

// RecordPredecessors adds to RecoveredFrom the clusters that this one has replaced by a rebuild. Their controllers leave
// service when they find this one at a member's name and address. A failed write is fatal to the member.
func (m *Member) RecordPredecessors(clusters []string) {
	id := m.server.Identity.Get()
	if !slices.ContainsFunc(clusters, id.IsNewPredecessor) {
		return
	}
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id = m.server.Identity.Get()
	for _, cluster := range clusters {
		if id.IsNewPredecessor(cluster) {
			id.RecoveredFrom = append(slices.Clip(id.RecoveredFrom), cluster)
		}
	}
	if m.server.Stopping.Load() {
		return
	}
	if err := m.server.Identity.Save(id); err != nil {
		m.server.Failure.Fail(DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return
	}
	m.cfg.Logger.Info("cluster replaces another", "cluster_id", id.Cluster, "replaced", id.RecoveredFrom)
}

// RecoveredFrom returns the IDs of the clusters that this one has replaced by a recovery or a rebuild, oldest first.
func (m *Member) RecoveredFrom() []string { return slices.Clone(m.server.Identity.Get().RecoveredFrom) }
