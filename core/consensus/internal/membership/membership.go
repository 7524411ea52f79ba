// Package membership changes the Raft configuration. Manager adds, promotes, demotes and removes servers, on request and
// automatically, and refuses a change that would lose the quorum. Removal tells a server that it is no longer a member,
// and Discovery finds members whose addresses have changed.
package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Config configures a Manager.
type Config struct {
	Server    *local.Server
	Client    *local.Client
	Committed *raftstate.Committed
	Contacts  *raftstate.Contacts
	Progress  *raftstate.Progress
	Level     *fsm.Level
	Logger    hclog.Logger

	ElectionTimeout, EnqueueTimeout, TransportTimeout, StallTimeout time.Duration
	PollInterval, CleanupDeadAfter                                  time.Duration

	ProbeRaft func(raft.Server) error // sends a large handshake
	RaftFails func(id string) bool    // the periodic probes of a server's Raft port fail
	Transfer  func(ctx context.Context, ref string) error
	Commit    func(*wire.Entry) (index uint64, err error)
}

// Manager changes the Raft configuration on the leader, one change at a time.
type Manager struct {
	Config
	changing chan struct{} // full during a change
}

// New returns a manager. The caller starts Run.
func New(cfg Config) *Manager { return &Manager{Config: cfg, changing: make(chan struct{}, 1)} }

// Promote makes a non-voter a voter, if it is caught up.
func (m *Manager) Promote(ctx context.Context, ref string) error {
	return m.reconfigure(ctx, ref, func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		switch {
		case s.Suffrage == raft.Voter:
			return nil, core.Errorf(core.Conflict, "%s is already a voter", identity.NameOf(string(s.ID)))
		case !m.Contacts.IsAnswering(string(s.ID)):
			return nil, core.Errorf(core.Conflict, "%s at %s is unreachable: promoting it would weaken the quorum",
				identity.NameOf(string(s.ID)), raftstate.AddressOf(s))
		}
		if lag := m.Contacts.Lag(r, string(s.ID)); lag > raftstate.MaxLag {
			return nil, core.Errorf(core.Conflict, "%s is not caught up: it is %d log entries behind, the limit is %d",
				identity.NameOf(string(s.ID)), lag, raftstate.MaxLag)
		}
		if problem := m.verifyReplicas(ctx, []raft.Server{s}, 1); problem != "" {
			return nil, core.Errorf(core.Conflict, "%s: promoting it would weaken the quorum", problem)
		}
		return r.AddVoter(s.ID, raftstate.Plain(s.Address), conf.Index, m.EnqueueTimeout), nil
	})
}

// Demote makes a server a non-voter that is not promoted automatically.
func (m *Manager) Demote(ctx context.Context, ref string) error {
	s, err := m.resolveOrDelegate(ctx, ref, opDemote)
	if err != nil || s.ID == "" {
		return err
	}
	// The demoted mark comes first. If the leader fails in between, a marked voter is harmless, but an unmarked
	// non-voter would be promoted again.
	mark := func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if s.Suffrage != raft.Voter && raftstate.IsDemoted(s) {
			return nil, core.Errorf(core.Conflict, "%s is already a non-voter", identity.NameOf(string(s.ID)))
		}
		if s.Suffrage != raft.Voter {
			return r.AddNonvoter(s.ID, raftstate.WithDemotedMark(s.Address), conf.Index, m.EnqueueTimeout), nil
		}
		if err := m.checkQuorumWithout(ctx, conf, string(s.ID)); err != nil {
			return nil, err
		}
		return r.AddVoter(s.ID, raftstate.WithDemotedMark(s.Address), conf.Index, m.EnqueueTimeout), nil
	}
	if err := m.reconfigure(ctx, string(s.ID), mark); err != nil || s.Suffrage != raft.Voter {
		return err
	}
	return m.reconfigure(ctx, string(s.ID), func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if err := m.checkQuorumWithout(ctx, conf, string(s.ID)); err != nil {
			return nil, err
		}
		return r.DemoteVoter(s.ID, conf.Index, m.EnqueueTimeout), nil
	})
}

// Remove removes a server and notifies it.
func (m *Manager) Remove(ctx context.Context, ref string) error {
	s, err := m.resolveOrDelegate(ctx, ref, opRemove)
	if err != nil || s.ID == "" {
		return err
	}
	err = m.remove(ctx, string(s.ID))
	if err == nil {
		m.Logger.Info("removed controller", "server", string(s.ID), "addr", raftstate.AddressOf(s))
		m.notifyRemoved(s)
	}
	return err
}

func (m *Manager) remove(ctx context.Context, id string) error {
	return m.reconfigure(ctx, id, func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if s.Suffrage == raft.Voter {
			if err := m.checkQuorumWithout(ctx, conf, string(s.ID)); err != nil {
				return nil, err
			}
		}
		return r.RemoveServer(s.ID, conf.Index, m.EnqueueTimeout), nil
	})
}

// resolveOrDelegate returns the server. If that is this leader, it transfers leadership, delegates the operation to its
// successor, and returns the zero value.
func (m *Manager) resolveOrDelegate(ctx context.Context, ref string, operation string) (raft.Server, error) {
	if _, err := m.Server.Leading(); err != nil {
		return raft.Server{}, err
	}
	conf := m.Committed.Get()
	s, err := conf.Resolve(ref)
	if err != nil || string(s.ID) != m.Server.ID {
		return s, err
	}
	if err := m.checkQuorumWithout(ctx, conf, string(s.ID)); err != nil {
		return s, err
	}
	if err := m.Transfer(ctx, ""); err != nil {
		return s, err
	}
	return raft.Server{}, m.delegate(ctx, operation)
}

// reconfigure makes one change to one server, and waits until it is committed. raft refuses it if the configuration has
// changed since decide saw it.
func (m *Manager) reconfigure(ctx context.Context, ref string,
	decide func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error),
) error {
	if err := m.lock(ctx); err != nil {
		return err
	}
	defer m.unlock()
	r, err := m.Server.Leading()
	if err != nil {
		return err
	}
	conf := m.Committed.Get()
	s, err := conf.Resolve(ref)
	if err != nil {
		return err
	}
	future, err := decide(r, conf, s)
	if err != nil {
		return err
	}
	return m.awaitChange(ctx, future)
}

// lock waits until no other change is in progress.
func (m *Manager) lock(ctx context.Context) error {
	select {
	case m.changing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return core.Errorf(core.Unavailable, "another membership change is in progress: %w", ctx.Err())
	}
}

func (m *Manager) unlock() { <-m.changing }

// awaitChange returns when the change is committed and applied here.
func (m *Manager) awaitChange(ctx context.Context, future raft.IndexFuture) error {
	done := make(chan error, 1)
	go func() { done <- future.Error() }() // ends with this leadership, or with raft
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		return core.Errorf(core.Unknown, "membership change interrupted, outcome unknown; check rowel member list: %w", ctx.Err())
	}
	switch {
	case err == nil:
		return m.Server.Wait(ctx, m.Progress.Wait(future.Index()))
	case errors.Is(err, raft.ErrNotLeader):
		return m.Server.NotLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrRaftShutdown):
		return core.Errorf(core.Unavailable, "change the membership: %w", err)
	case errors.Is(err, raft.ErrLeadershipLost):
		return core.Errorf(core.Unknown, "leadership lost during the membership change, outcome unknown; check rowel member list: %w", err)
	default: // refused by raft: it changed meanwhile, or an address is taken
		return core.Errorf(core.Conflict, "change the membership: %w", err)
	}
}

// The operations that a leader delegates to its successor. Handshakes carry them.
const (
	opRemove = "remove"
	opDemote = "demote"
)

// delegate asks the new leader to remove or demote this server.
func (m *Manager) delegate(ctx context.Context, operation string) error {
	r := m.Server.Raft.Load()
	var last error
	for ctx.Err() == nil && m.Server.Ctx.Err() == nil {
		address, id := r.LeaderWithID()
		if id != "" && string(id) != m.Server.ID {
			h := m.Client.Hello(string(address))
			h.TargetID, h.Operation = string(id), operation
			if _, last = m.Client.Stream.Call(string(address), transport.PurposeDelegate, h); last == nil {
				return nil
			}
		}
		retry.Sleep(ctx, local.ShortPoll*10)
	}
	return core.Errorf(core.Unavailable, "leadership was transferred, but the new leader did not %s %s; retry there: %w (%v)",
		operation, m.Client.Name, context.Cause(ctx), last)
}

// HandleDelegated removes or demotes the sender, which is the previous leader.
func (m *Manager) HandleDelegated(h transport.Hello) error {
	if id := m.Server.Identity.Get(); h.Cluster != id.Cluster || h.TargetID != id.ServerID() {
		return fmt.Errorf("this is controller %s of cluster %q", id.ServerID(), id.Cluster)
	}
	ctx, cancel := context.WithTimeout(m.Server.Ctx, m.TransportTimeout*4/5)
	defer cancel()
	switch h.Operation {
	case opRemove:
		return m.Remove(ctx, h.SenderID)
	case opDemote:
		return m.Demote(ctx, h.SenderID)
	default:
		return fmt.Errorf("unknown membership request %q", h.Operation)
	}
}

// notifyRemoved tells a server of its removal in the background. It would otherwise learn of it later.
func (m *Manager) notifyRemoved(s raft.Server) {
	if m.Client.Stream == nil {
		return
	}
	go func() { // ends with the stream at the latest
		_, _ = m.Client.Identify(raftstate.AddressOf(s)) // the handshake lists the members
	}()
}
