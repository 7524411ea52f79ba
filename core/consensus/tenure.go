package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// tenure is what a leader does for the membership while it leads: it corrects its own
// address, invites again who lost the invitation, gives votes to servers that are caught
// up and stable, and removes the dead where that is configured.
type tenure struct {
	member *Member
	term   uint64    // that is led; only run
	since  time.Time // of this leadership; only run
	asked  time.Time // when silent servers were last called; only run
	logged string    // the last thing that did not work; only run
}

// tenureEvery is the pause between two looks.
const tenureEvery = 100 * time.Millisecond

// run looks at the members again and again until ctx is done.
func (t *tenure) run(ctx context.Context) {
	m := t.member
	for ctx.Err() == nil {
		retry.Sleep(ctx, tenureEvery)
		r, err := m.server.Leading()
		if err != nil {
			t.term = 0
			continue
		}
		if term := r.CurrentTerm(); term != t.term {
			t.term, t.since, t.asked = term, time.Now(), time.Time{}
		}
		if err := t.look(ctx, r); err != nil && ctx.Err() == nil && err.Error() != t.logged {
			t.logged = err.Error()
			m.logger.Warn("cluster membership needs attention", "error", err)
		}
	}
}

// look does one thing that is due, if any: each change is decided on the outcome of the
// one before.
func (t *tenure) look(ctx context.Context, r *raft.Raft) error {
	m := t.member
	now := m.committed.Get()
	m.contacts.Keep(now)
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Timing.Stall)
	defer cancel()
	if self, found := now.Find(m.ServerID()); found && raftstate.AddressOf(self) != m.cfg.Advertise {
		return m.reconfigure(ctx, m.ServerID(), func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
			return m.setAddress(r, now, s, m.cfg.Advertise), nil
		})
	}
	t.callSilent(now)
	if err := m.raiseLevel(now); err != nil {
		return err
	}
	if s, found := t.ripe(r, now); found {
		if err := m.PromoteServer(ctx, string(s.ID)); err != nil {
			return err
		}
		m.logger.Info("promoted controller to voter", "server", string(s.ID))
		return nil
	}
	if s, found := t.dead(now); found {
		m.logger.Warn("removing a controller that has been unreachable for too long", "server", string(s.ID), "limit", m.cfg.CleanupDeadAfter)
		return m.RemoveServer(ctx, string(s.ID))
	}
	return nil
}

// callSilent asks the servers that do not answer Raft who they are, once a Poll, and
// invites the one that has no cluster yet. It waits for nobody.
func (t *tenure) callSilent(now raftstate.Configuration) {
	m := t.member
	if m.stream == nil || time.Since(t.asked) < m.cfg.Timing.Poll {
		return
	}
	t.asked = time.Now()
	for _, s := range now.Servers {
		id, address := string(s.ID), raftstate.AddressOf(s)
		if id == m.ServerID() || m.stream.IsBusy(address) ||
			(m.contacts.IsAnswering(id) && m.stream.Peers.Profile(id) != (transport.Profile{})) {
			continue
		}
		m.server.Tasks.Go(func() {
			a, err := m.client.Identify(address)
			if err == nil && a.ServerID == id && a.Cluster == "" {
				if err := m.invite(id, address); err != nil {
					m.logger.Debug("invitation not accepted", "server", id, "error", err)
				}
			}
		})
	}
}

// ripe returns a non-voter that may get a vote.
func (t *tenure) ripe(r *raft.Raft, now raftstate.Configuration) (raft.Server, bool) {
	m := t.member
	i := slices.IndexFunc(now.Servers, func(s raft.Server) bool {
		id := string(s.ID)
		// A server that is still receiving a snapshot answers heartbeats, and may be only a few large entries behind.
		caughtUp := m.contacts.IsReplicating(id) && m.contacts.Lag(r, id) <= raftstate.MaxLag
		return s.Suffrage != raft.Voter && !raftstate.IsOnStandby(s) && m.contacts.IsStable(id) && caughtUp && !m.paths.RaftFails(id)
	})
	if i < 0 {
		return raft.Server{}, false
	}
	return now.Servers[i], true
}

// minVoters is the number of voters below which the dead are not removed automatically:
// two voters survive the loss of none, so that the next silence would be the last.
const minVoters = 3

// dead returns a server that has been silent for longer than is allowed. Voters are only
// removed while most of them live, and never below three.
func (t *tenure) dead(now raftstate.Configuration) (raft.Server, bool) {
	m := t.member
	limit := m.cfg.CleanupDeadAfter
	if limit == 0 || time.Since(t.since) < limit {
		return raft.Server{}, false
	}
	silent := func(s raft.Server) bool {
		id := string(s.ID)
		return id != m.ServerID() && time.Since(m.contacts.Get(id).At) > limit
	}
	voters, gone := now.Voters(), 0
	for _, s := range now.Servers {
		if s.Suffrage == raft.Voter && silent(s) {
			gone++
		}
	}
	i := slices.IndexFunc(now.Servers, func(s raft.Server) bool {
		if !silent(s) {
			return false
		}
		return s.Suffrage != raft.Voter || (gone <= (len(voters)-1)/2 && len(voters) > minVoters)
	})
	if i < 0 {
		return raft.Server{}, false
	}
	return now.Servers[i], true
}
