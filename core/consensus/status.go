package consensus

import (
	"cmp"
	"context"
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

// Status is a member's current state, for status commands and metrics.
type Status struct {
	ServerID  string // name#incarnation
	ClusterID string // "" before the store belongs to a cluster
	State     string // "Follower", "Candidate", "Leader", "Shutdown"; "Joining" before Raft runs
	Ready     string // the word of Ready
	WaitsFor  string // why the bootstrap or the join has not finished, or ""

	Warnings []string // problems that an operator should correct, each with its remedy

	Term          uint64
	LastIndex     uint64 // of the log
	CommitIndex   uint64
	AppliedIndex  uint64 // of the state machine itself, not of its queue
	SnapshotIndex uint64
	SnapshotBytes int64 // of the newest snapshot on disk, 0 for none

	LeaderContact time.Time // this follower's last contact with a leader; zero if none, and on the leader

	CheckpointIndex uint64 // the last entry at which this server recorded a state digest; 0 if none since its start
	AgreedIndex     uint64 // the last checkpoint on which a quorum agreed; only on the leader
	Dissenters      int    // servers whose state had diverged at that checkpoint; only on the leader

	Leadership Leadership
	Servers    []Server // the newest configuration, the leader first, then by name
}

// Server describes one server of the Raft configuration: its ID, Name, Address and role, and on the leader also its
// LastContact, Lag and Health.
type Server = raftstate.Server

// The values of Server.Health.
const (
	HealthOK          = "ok"
	HealthCatchingUp  = "catching-up" // it lags by over 250 entries, or receives only heartbeats
	HealthUnreachable = "unreachable" // it does not respond
	HealthUnstable    = "unstable"    // it has only recently become reachable
	HealthLowDisk     = "low-disk"    // see Server.LowSpace
	HealthNoHistory   = "no-history"  // see Server.NoHistory
	HealthUnknown     = "unknown"     // this member does not lead
)

// Status returns the member's current state. It reads memory only.
func (m *Member) Status() Status {
	id := m.server.Identity.Get()
	word, _ := m.Ready()
	leadership, _ := m.Leadership()
	s := Status{
		ServerID:   id.ServerID(),
		ClusterID:  id.Cluster,
		State:      "Joining",
		Ready:      word,
		WaitsFor:   *m.server.WaitsFor.Load(),
		Leadership: leadership,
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
		s.AgreedIndex = m.divergence.Agreed.Load()
		s.Dissenters = int(m.divergence.Dissenters.Load())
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
	slices.SortFunc(s.Servers, compareServers)
	return s
}

// compareServers puts the leader first, and the others in order of name.
func compareServers(a, b Server) int {
	switch {
	case a.Leader && !b.Leader:
		return -1
	case b.Leader && !a.Leader:
		return 1
	}
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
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
		onlyHeartbeats := m.contacts.IsAnswering(id) && !m.contacts.IsReplicating(id)
		if onlyHeartbeats && time.Since(m.contacts.Get(id).Since) > m.contacts.ReplicationGap {
			const problem = " answers heartbeats but receives no log entries: check its log and the leader's"
			warnings = append(warnings, "controller "+identity.NameOf(id)+problem)
		}
	}
	return warnings
}

// describeServer adds this member's knowledge of a server to its entry in the configuration.
func (m *Member) describeServer(r *raft.Raft, server raft.Server) Server {
	_, leader := r.LeaderWithID()
	s := raftstate.Describe(server)
	s.Leader = server.ID == leader
	s.Health = HealthUnknown
	self := s.ID == m.ServerID()
	if self {
		s.APIAddress = m.cfg.APIAddress
		s.Version = m.cfg.Version
	} else {
		profile := m.client.Profile(s.ID)
		s.APIAddress = profile.APIAddress
		s.Version = profile.Version
	}
	if r.State() != raft.Leader {
		return s
	}

	// Only the leader knows a server's progress and health.
	storage := m.faults()
	s.LastContact = time.Now()
	s.MatchIndex = r.LastIndex()
	if !self {
		contact := m.contacts.Get(s.ID)
		s.LastContact = contact.At
		s.MatchIndex = contact.Match
		s.Lag = m.contacts.Lag(r, s.ID)
		storage = m.paths.Matrix(raftstate.Configuration{}).Reports[s.ID]
	}
	s.LowSpace = storage.LowSpace
	s.NoHistory = storage.NoHistory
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
	ReadyJoining    = local.ReadyJoining    // the store has no cluster yet, or lacks the entry that adds it
	ReadyRemoved    = local.ReadyRemoved    // this server was removed from the Raft configuration
	ReadyRestoring  = local.ReadyRestoring  // the state machine is restoring a snapshot
	ReadyStalled    = local.ReadyStalled    // the store, Apply or Raft's main loop hangs, or no entry commits
	ReadyNoLeader   = local.ReadyNoLeader   // no leader is known, or a quorum has not confirmed this one
	ReadyCatchingUp = local.ReadyCatchingUp // entries committed before the start are not applied yet
	ReadySplitBrain = local.ReadySplitBrain // see Fenced
	ReadyUpgrading  = local.ReadyUpgrading  // the cluster is below Config.ServedLevel
)

// Ready returns the readiness state, and whether this member can serve requests. It never blocks.
func (m *Member) Ready() (word string, ok bool) { return m.server.Ready() }

// ReadyChanged delivers a value, to one receiver, after Ready has changed in a running member.
func (m *Member) ReadyChanged() <-chan struct{} { return m.monitor.ReadyChanged }

// Fenced returns why this member has left service as the founder of an accidental second cluster, or nil. A fenced
// member stays live and keeps its store, but leads, commits and replicates nothing. The error's kind is Unavailable.
func (m *Member) Fenced() error { return m.server.Fenced() }

// CheckLevel returns an Unavailable error while the member's cluster is below Config.ServedLevel.
func (m *Member) CheckLevel() error {
	if state, _ := m.Ready(); state == ReadyJoining { // it has no cluster yet
		return nil
	}
	return m.level.CheckServed()
}

// faults returns the conditions that make this member a worse leader.
func (m *Member) faults() reach.Report {
	return reach.Report{LowSpace: m.cfg.Short(), NoHistory: m.cfg.HistoryFails(), Condition: m.cfg.Condition()}
}

// PeerConditions returns the conditions that the other members have recently reported, by name. It reads memory only.
func (m *Member) PeerConditions() map[string]reach.Condition {
	conditions := map[string]reach.Condition{}
	for id, report := range m.paths.Matrix(raftstate.Configuration{}).Reports {
		if id != m.ServerID() {
			conditions[identity.NameOf(id)] = report.Condition
		}
	}
	return conditions
}

// Leadership describes the leader as this member knows it: LeaderID, LeaderName, LeaderAddress and Term. Leading is set
// if this member leads and has applied everything that its predecessors committed.
type Leadership = health.Leadership

// Leadership returns the current leadership and a channel that closes when it changes. It trails Raft by some
// milliseconds. A failed or closed member does not lead.
func (m *Member) Leadership() (Leadership, <-chan struct{}) { return m.monitor.Leadership() }

// ReachabilityConfig connects WatchReachability to the API server. Its fields ProbeAPI, Agents and Publish are
// required.
type ReachabilityConfig = health.ReachabilityConfig

// WatchReachability probes the other members until ctx is done, and moves leadership away from a leader that they or
// the agents cannot reach. Raft does not detect that, because it uses only the leader's outgoing connections.
func (m *Member) WatchReachability(ctx context.Context, cfg ReachabilityConfig) error {
	return m.reachability.Watch(ctx, cfg)
}
