package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// autopilot is the state of Run.
type autopilot struct {
	*Manager
	term   uint64    // that this member leads
	since  time.Time // of this leadership
	asked  time.Time // when silent servers were last called
	logged string    // the last error
}

const autopilotEvery = 250 * time.Millisecond

// Run maintains the configuration while this member leads, until ctx is done. It corrects its own address, repeats lost
// invitations, raises the feature level, promotes stable servers, and removes dead ones if that is configured.
func (m *Manager) Run(ctx context.Context) {
	a := &autopilot{Manager: m}
	for ctx.Err() == nil {
		retry.Tick(ctx, autopilotEvery)
		r, err := m.Server.Leading()
		if err != nil {
			a.term = 0
			continue
		}
		if term := r.CurrentTerm(); term != a.term {
			a.term, a.since, a.asked = term, time.Now(), time.Time{}
		}
		if err := a.step(ctx, r); err != nil && ctx.Err() == nil && err.Error() != a.logged {
			a.logged = err.Error()
			m.Logger.Warn("cluster membership needs attention", "error", err)
		}
	}
}

// step makes at most one change of the configuration, because each depends on the result of the last.
func (a *autopilot) step(ctx context.Context, r *raft.Raft) error {
	conf := a.Committed.Get()
	a.Contacts.Keep(conf)
	ctx, cancel := context.WithTimeout(ctx, a.StallTimeout)
	defer cancel()
	if self, found := conf.Find(a.Server.ID); found && raftstate.AddressOf(self) != a.Client.Advertise {
		return a.reconfigure(ctx, a.Server.ID, func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
			return a.setAddress(r, conf, s, a.Client.Advertise), nil
		})
	}
	a.reinvite(conf)
	if err := a.raiseLevel(conf); err != nil {
		return err
	}
	if s, found := a.promotable(r, conf); found {
		if err := a.Promote(ctx, string(s.ID)); err != nil {
			return err
		}
		a.Logger.Info("promoted controller to voter", "server", string(s.ID))
		return nil
	}
	if s, found := a.deadServer(conf); found {
		a.Logger.Warn("removing a controller that has been unreachable for too long", "server", string(s.ID), "limit", a.CleanupDeadAfter)
		return a.Remove(ctx, string(s.ID))
	}
	return nil
}

// reinvite calls the silent servers in the background, once per PollInterval, and invites those without a cluster.
func (a *autopilot) reinvite(conf raftstate.Configuration) {
	if a.Client.Stream == nil || time.Since(a.asked) < a.PollInterval {
		return
	}
	a.asked = time.Now()
	for _, s := range conf.Servers {
		id, address := string(s.ID), raftstate.AddressOf(s)
		if id == a.Server.ID || (a.Contacts.IsAnswering(id) && a.Client.Stream.Peers.Profile(id) != (transport.Profile{})) {
			continue
		}
		a.Server.Tasks.Go(func() {
			reply, err := a.Client.Stream.Poll(address, a.Client.Hello(address))
			if err == nil && reply.ServerID == id && reply.Cluster == "" {
				if err := a.invite(id, address); err != nil {
					a.Logger.Debug("invitation not accepted", "server", id, "error", err)
				}
			}
		})
	}
}

// promotable returns a non-voter that is stable and caught up.
func (a *autopilot) promotable(r *raft.Raft, conf raftstate.Configuration) (raft.Server, bool) {
	for _, s := range conf.Servers {
		id := string(s.ID)
		// A server that is still receiving a snapshot answers heartbeats, and may be only a few large entries behind.
		caughtUp := a.Contacts.IsReplicating(id) && a.Contacts.Lag(r, id) <= raftstate.MaxLag
		joining := s.Suffrage != raft.Voter && !raftstate.IsDemoted(s)
		if joining && a.Contacts.IsStable(id) && caughtUp && !a.RaftFails(id) {
			return s, true
		}
	}
	return raft.Server{}, false
}

// minVoters is the fewest voters that automatic removal leaves: two voters tolerate no failure.
const minVoters = 3

// deadServer returns a server that has been silent for CleanupDeadAfter. A voter qualifies only while a majority lives.
func (a *autopilot) deadServer(conf raftstate.Configuration) (raft.Server, bool) {
	limit := a.CleanupDeadAfter
	if limit == 0 || time.Since(a.since) < limit {
		return raft.Server{}, false
	}
	silent := func(s raft.Server) bool {
		id := string(s.ID)
		return id != a.Server.ID && time.Since(a.Contacts.Get(id).At) > limit
	}
	voters, gone := conf.Voters(), 0
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter && silent(s) {
			gone++
		}
	}
	for _, s := range conf.Servers {
		if silent(s) && (s.Suffrage != raft.Voter || (gone <= (len(voters)-1)/2 && len(voters) > minVoters)) {
			return s, true
		}
	}
	return raft.Server{}, false
}

// raiseLevel raises the cluster's level to the highest that all members know. The lowest level that is served needs only
// a quorum, so that a dead member does not keep the cluster down.
func (m *Manager) raiseLevel(conf raftstate.Configuration) error {
	common := m.Client.CommonLevel(conf.Servers)
	if m.quorumKnows(conf, m.Level.Served) {
		common = max(common, m.Level.Served)
	}
	if common <= m.Level.Cluster() {
		return nil
	}
	if _, err := m.Commit(&wire.Entry{FeatureLevel: common}); err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	m.Logger.Info("feature level raised", "feature_level", common)
	return nil
}

// quorumKnows reports whether most voters support a level.
func (m *Manager) quorumKnows(conf raftstate.Configuration, level uint32) bool {
	knowing := 0
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter && m.Client.CommonLevel([]raft.Server{s}) >= level {
			knowing++
		}
	}
	return knowing > len(conf.Voters())/2
}
