package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

const (
	maxSlowdown = 5                // the most by which slow commits multiply Timing.commitTimeout
	maxBackoff  = 11 * time.Second // exceeds raft's longest pause between replication attempts, 10.24 s
)

// commitWatchdog measures readiness end to end: whatever the cause, a member that applies no newly committed
// entry within timeout is not ready. A leader dies of it only if no other voter can be the cause, so lost
// quorum and slow followers restart nothing. See docs/decisions/0013-commit-watchdog.md.
type commitWatchdog struct {
	member *Member

	advanced atomic.Pointer[time.Time] // when the last newly committed entry was seen applied
	probeErr atomic.Pointer[error]     // result of the last probe
	problem  atomic.Pointer[string]    // description of the stall, nil for none
	refusing atomic.Bool               // this leader is stalled and refuses proposals

	// The remaining fields belong to the monitor's run goroutine.
	committed, applied uint64           // the indexes at advanced
	gaps               [2]time.Duration // between the last three commits
	term               uint64           // the term that this member leads
	leadingSince       time.Time        // start of that term, or end of a restore in it
	excused            time.Time        // when the stall last had a possible outside cause
	forced             time.Time        // when an election was last forced
}

func newCommitWatchdog(m *Member) *commitWatchdog {
	w := &commitWatchdog{member: m}
	w.advanced.Store(new(time.Now()))
	return w
}

// idle returns the time since the last commit.
func (w *commitWatchdog) idle() time.Duration { return time.Since(*w.advanced.Load()) }

// timeout returns the time without a commit that is a stall. It follows commits that are slow twice in a row, because
// all members would otherwise leave service before each of them. One long gap is an outage, and changes nothing.
func (w *commitWatchdog) timeout() time.Duration {
	least := w.member.cfg.Timing.commitTimeout()
	return min(max(least, 2*min(w.gaps[0], w.gaps[1])), maxSlowdown*least)
}

// stall describes why the member is not ready, or returns "" while entries commit.
func (w *commitWatchdog) stall() string {
	if problem := w.problem.Load(); problem != nil {
		return *problem
	}
	return ""
}

// check updates the verdict and acts on it. It does not block.
func (w *commitWatchdog) check(r *raft.Raft) {
	m, now := w.member, time.Now()
	committed, applied := max(r.CommitIndex(), m.progress.LeaderCommit()), m.progress.Applied(r.CommitIndex())
	leading := r.State() == raft.Leader
	// A follower that works through a backlog proves nothing about its leader. A leader that does is making progress.
	if applied > w.applied && (leading || committed > w.committed) {
		w.committed, w.applied = committed, applied
		w.gaps = [2]time.Duration{w.gaps[1], w.idle()}
		w.advanced.Store(&now)
	}
	if term := r.CurrentTerm(); !leading || term != w.term || m.watch.isRestoring() {
		w.term, w.leadingSince = term, now
	}
	// The part of the stall during which this process ran as the leader of this term.
	led := min(m.monitor.age(now, *w.advanced.Load()), m.monitor.age(now, w.leadingSince))
	timeout := w.timeout()
	w.report(w.describe(r))
	w.refusing.Store(led > timeout)
	switch {
	case led <= timeout, m.watch.isApplyAdvancing(m.cfg.Timing.Stall):
		w.excused = now
	case len(w.blockers(r)) > 0:
		w.excused = now
		if min(led, now.Sub(w.forced)) > timeout*5/2 {
			w.forced = now
			w.forceElection(r)
		}
	case m.monitor.age(now, w.excused) > m.cfg.Timing.commitGrace():
		m.life.die(DeathStalledCommit, errors.New(w.stall()), *w.advanced.Load())
	}
}

// describe explains the stall, or returns "" if there is none.
func (w *commitWatchdog) describe(r *raft.Raft) string {
	m := w.member
	_, leader := r.LeaderWithID()
	if w.idle()-m.monitor.starvation.since(*w.advanced.Load()) <= w.timeout() || m.watch.isRestoring() {
		return ""
	}
	stalled := fmt.Sprintf("commits are stalled: no log entry was committed for %s", w.idle().Round(time.Second))
	switch {
	case leader == "":
		return w.stall() // an election ends no stall, and the lack of a leader has its own word
	case r.State() != raft.Leader:
		if m.stream != nil && !m.stream.Peers.Profile(string(leader)).Probes {
			return "" // a leader of an older version commits nothing while idle
		}
		return fmt.Sprintf("%s; check the status and the log of the leader, %s", stalled, identity.NameOf(string(leader)))
	}
	if blockers := w.blockers(r); len(blockers) > 0 {
		return fmt.Sprintf("%s; replication to %s does not complete, check the network and the log there",
			stalled, strings.Join(blockers, " and "))
	}
	stalled += ", and no other controller is the cause"
	if err := w.probeErr.Load(); err != nil && *err != nil {
		stalled += fmt.Sprintf(" (%v)", *err)
	}
	return stalled
}

// report publishes the description of a stall and logs its start.
func (w *commitWatchdog) report(problem string) {
	if problem == "" {
		w.problem.Store(nil)
	} else if w.problem.Swap(&problem) == nil {
		w.member.logger.Warn("not ready until a log entry commits", "reason", problem)
	}
}

// blockers names the voters that keep the next entry from a quorum although this leader is trying to send it
// to them. It returns none if the leader appends nothing, sends nothing, or has the acknowledgements it needs.
func (w *commitWatchdog) blockers(r *raft.Raft) []string {
	m, last := w.member, r.LastIndex()
	if r.CommitIndex() >= last {
		return nil
	}
	var names []string
	voters := raftstate.Latest(r).Voters()
	for _, id := range voters {
		c := m.contacts.Get(id)
		trying := c.Sending > 0 || time.Since(c.Sent) < maxBackoff || m.parts.keeper.IsRepairing()
		if id != m.ServerID() && c.Match < last && (trying || !m.contacts.IsAnswering(id)) {
			names = append(names, identity.NameOf(id))
		}
	}
	if len(voters)-len(names) > len(voters)/2 {
		return nil
	}
	return names
}

// forceElection asks another voter to campaign if the others can form a quorum without this leader: the fault
// may be in its own network link. A regular transfer would first wait for the replication that is failing.
func (w *commitWatchdog) forceElection(r *raft.Raft) {
	m, servers := w.member, raftstate.Latest(r)
	answering := slices.DeleteFunc(servers.Voters(), func(id string) bool { return !m.contacts.IsAnswering(id) })
	target, err := m.mostAdvanced(servers)
	if err != nil || len(answering) <= len(servers.Voters())/2 {
		return
	}
	m.logger.Warn("transferring leadership because commits are stalled", "server", string(target.ID))
	m.wg.Go(func() {
		err := m.transport().TimeoutNow(target.ID, target.Address, campaignRequest(), &raft.TimeoutNowResponse{})
		if err != nil {
			m.logger.Warn("leadership transfer failed", "server", string(target.ID), "error", err)
		}
	})
}
