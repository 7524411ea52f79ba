package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// tenure is what a leader does for the membership while it leads: it corrects its own
// address, invites again who lost the invitation, gives votes to servers that are caught
// up and stable, and removes the dead where that is configured.
type tenure struct {
	*Manager
	term   uint64    // that is led; only run
	since  time.Time // of this leadership; only run
	asked  time.Time // when silent servers were last called; only run
	logged string    // the last thing that did not work; only run
}

// tenureEvery is the pause between two looks.
const tenureEvery = 100 * time.Millisecond

// Run looks at the members again and again until ctx is done.
func (m *Manager) Run(ctx context.Context) {
	t := &tenure{Manager: m}
	for ctx.Err() == nil {
		retry.Sleep(ctx, tenureEvery)
		r, err := m.Server.Leading()
		if err != nil {
			t.term = 0
			continue
		}
		if term := r.CurrentTerm(); term != t.term {
			t.term, t.since, t.asked = term, time.Now(), time.Time{}
		}
		if err := t.look(ctx, r); err != nil && ctx.Err() == nil && err.Error() != t.logged {
			t.logged = err.Error()
			m.Logger.Warn("cluster membership needs attention", "error", err)
		}
	}
}

// look does one thing that is due, if any: each change is decided on the outcome of the
// one before.
func (t *tenure) look(ctx context.Context, r *raft.Raft) error {
	now := t.Committed.Get()
	t.Contacts.Keep(now)
	ctx, cancel := context.WithTimeout(ctx, t.StallTimeout)
	defer cancel()
	if self, found := now.Find(t.Server.ID); found && raftstate.AddressOf(self) != t.Client.Advertise {
		return t.reconfigure(ctx, t.Server.ID, func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
			return t.setAddress(r, now, s, t.Client.Advertise), nil
		})
	}
	t.callSilent(now)
	if err := t.raiseLevel(now); err != nil {
		return err
	}
	if s, found := t.ripe(r, now); found {
		if err := t.Promote(ctx, string(s.ID)); err != nil {
			return err
		}
		t.Logger.Info("promoted controller to voter", "server", string(s.ID))
		return nil
	}
	if s, found := t.dead(now); found {
		t.Logger.Warn("removing a controller that has been unreachable for too long", "server", string(s.ID), "limit", t.CleanupDeadAfter)
		return t.Remove(ctx, string(s.ID))
	}
	return nil
}

// callSilent asks the servers that do not answer Raft who they are, once a Poll, and
// invites the one that has no cluster yet. It waits for nobody.
func (t *tenure) callSilent(now raftstate.Configuration) {
	if t.Client.Stream == nil || time.Since(t.asked) < t.PollInterval {
		return
	}
	t.asked = time.Now()
	for _, s := range now.Servers {
		id, address := string(s.ID), raftstate.AddressOf(s)
		if id == t.Server.ID || t.Client.Stream.IsBusy(address) ||
			(t.Contacts.IsAnswering(id) && t.Client.Stream.Peers.Profile(id) != (transport.Profile{})) {
			continue
		}
		t.Server.Tasks.Go(func() {
			a, err := t.Client.Identify(address)
			if err == nil && a.ServerID == id && a.Cluster == "" {
				if err := t.invite(id, address); err != nil {
					t.Logger.Debug("invitation not accepted", "server", id, "error", err)
				}
			}
		})
	}
}

// ripe returns a non-voter that may get a vote.
func (t *tenure) ripe(r *raft.Raft, now raftstate.Configuration) (raft.Server, bool) {
	i := slices.IndexFunc(now.Servers, func(s raft.Server) bool {
		id := string(s.ID)
		// A server that is still receiving a snapshot answers heartbeats, and may be only a few large entries behind.
		caughtUp := t.Contacts.IsReplicating(id) && t.Contacts.Lag(r, id) <= raftstate.MaxLag
		return s.Suffrage != raft.Voter && !raftstate.IsOnStandby(s) && t.Contacts.IsStable(id) && caughtUp && !t.RaftFails(id)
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
	limit := t.CleanupDeadAfter
	if limit == 0 || time.Since(t.since) < limit {
		return raft.Server{}, false
	}
	silent := func(s raft.Server) bool {
		id := string(s.ID)
		return id != t.Server.ID && time.Since(t.Contacts.Get(id).At) > limit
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

// raiseLevel raises the cluster's level to the highest that all members know.
func (m *Manager) raiseLevel(now raftstate.Configuration) error {
	common := m.Client.CommonLevel(now.Servers)
	if common <= m.Level.Cluster() {
		return nil
	}
	if _, err := m.Commit(&wire.Entry{FeatureLevel: common}); err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	m.Logger.Info("feature level raised", "feature_level", common)
	return nil
}
