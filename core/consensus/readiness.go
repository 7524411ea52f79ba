package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// judge finds the word. Only the monitor's run goroutine calls it.
func (mon *monitor) judge(r *raft.Raft, l Leadership) string {
	m := mon.member
	switch {
	case m.server.Failure.Failed():
		return ReadyDead
	case m.Fenced() != nil:
		return ReadySplitBrain
	case m.ops.IsRestoring():
		return ReadyRestoring
	case r == nil:
		return ReadyJoining
	case mon.judgeStall(r):
		return ReadyStalled
	case m.isRemoved():
		return ReadyRemoved
	case !raftstate.IsListed(r, m.ServerID()):
		return ReadyJoining
	case r.State() == raft.Leader && m.progress.Replaying(r.CurrentTerm(), r.CommitIndex()):
		return ReadyCatchingUp
	case !mon.hasLeader(r, l):
		return ReadyNoLeader
	case !mon.hasCaughtUp(r, l):
		return ReadyCatchingUp
	case m.commits.Stall() != "":
		return ReadyStalled
	}
	return ReadyOK
}

// judgeStall reports a stall; a leader that stalls tries to give leadership away, which
// helps while its main loop still turns.
func (mon *monitor) judgeStall(r *raft.Raft) bool {
	m := mon.member
	stalled := m.stalls.IsStalled()
	if stalled && !mon.stalled && r.State() == raft.Leader {
		m.server.Tasks.Go(func() {
			ctx, cancel := context.WithTimeout(m.server.Ctx, m.cfg.Timing.Stall)
			defer cancel()
			if err := m.TransferLeadership(ctx, ""); err != nil {
				m.logger.Warn("cannot transfer leadership while stalled", "error", err)
			}
		})
	}
	mon.stalled = stalled
	return stalled
}

// hasLeader reports whether requests can reach a leader. A leader must be established,
// and its lease ends it when the quorum is silent. A follower stays ready for a grace
// when it loses its leader: all followers lose it at the same moment, and a service
// whose every endpoint is unready drops requests that would only have had to wait.
func (mon *monitor) hasLeader(r *raft.Raft, l Leadership) bool {
	if r.State() == raft.Leader {
		mon.followed = time.Time{} // no grace for a leader that steps down
		return l.Leading
	}
	now, timing := time.Now(), mon.member.cfg.Timing
	if l.LeaderID != "" && now.Sub(r.LastContact()) < 3*timing.Heartbeat {
		mon.followed = now
	}
	return !mon.followed.IsZero() && now.Sub(mon.followed) < timing.LeaderGrace
}

// hasCaughtUp reports whether the state machine has ever held what was committed when
// this member first heard of a leader.
func (mon *monitor) hasCaughtUp(r *raft.Raft, l Leadership) bool {
	if mon.caughtUp {
		return true
	}
	p := mon.member.progress
	if mon.target == 0 {
		mon.target = p.LeaderCommit()
		if l.Leading {
			mon.target = r.CommitIndex()
		}
	}
	mon.caughtUp = mon.target > 0 && r.CommitIndex() >= mon.target && p.Applied(mon.target) >= mon.target
	return mon.caughtUp
}
