package failstop

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

const (
	maxSlowdown = 5                // the most by which slow commits multiply MinTimeout
	maxBackoff  = 11 * time.Second // exceeds raft's longest pause between replication attempts, 10.24 s
)

// CommitConfig configures a CommitWatchdog.
type CommitConfig struct {
	ServerID   string
	Stalls     *StallWatchdog
	Progress   *raftstate.Progress
	Contacts   *raftstate.Contacts
	Logger     hclog.Logger
	MinTimeout time.Duration // the time without a commit that is a stall, unless commits are slow
	Grace      time.Duration // how long a leader survives a stall of its own making

	SendsProbes   func(leader string) bool // false for a leader of an older version
	IsRepairing   func() bool              // the snapshot's files are being written back
	ForceElection func(*raft.Raft)         // must not block
}

// CommitWatchdog makes a member unready if it applies no newly committed entry in time, whatever the cause. That is
// fatal only for a leader, and only if no other voter can be the cause. See docs/decisions/0013-commit-watchdog.md.
type CommitWatchdog struct {
	CommitConfig

	advanced atomic.Pointer[time.Time] // when the last newly committed entry was seen applied
	ProbeErr atomic.Pointer[error]     // result of the last probe
	problem  atomic.Pointer[string]    // description of the stall, nil for none
	Refusing atomic.Bool               // this leader is stalled and refuses proposals

	// The remaining fields belong to the goroutine that calls Check.
	committed, applied uint64           // the indexes at advanced
	gaps               [2]time.Duration // between the last three commits
	term               uint64           // the term that this member leads
	leadingSince       time.Time        // start of that term, or end of a restore in it
	excused            time.Time        // when the stall last had a possible outside cause
	forced             time.Time        // when an election was last forced
}

// NewCommitWatchdog returns a watchdog that counts from now.
func NewCommitWatchdog(cfg CommitConfig) *CommitWatchdog {
	w := &CommitWatchdog{CommitConfig: cfg}
	w.advanced.Store(new(time.Now()))
	return w
}

// Idle returns the time since the last commit.
func (w *CommitWatchdog) Idle() time.Duration { return time.Since(*w.advanced.Load()) }

// timeout returns the time without a commit that is a stall. It follows commits that are slow twice in a row, because
// all members would otherwise leave service before each of them. One long gap is an outage, and changes nothing.
func (w *CommitWatchdog) timeout() time.Duration {
	return min(max(w.MinTimeout, 2*min(w.gaps[0], w.gaps[1])), maxSlowdown*w.MinTimeout)
}

// Stall describes why the member is not ready, or returns "" while entries commit.
func (w *CommitWatchdog) Stall() string {
	if problem := w.problem.Load(); problem != nil {
		return *problem
	}
	return ""
}

// Check updates the verdict and acts on it. It does not block.
func (w *CommitWatchdog) Check(r *raft.Raft) {
	now := time.Now()
	committed, applied := max(r.CommitIndex(), w.Progress.LeaderCommit()), w.Progress.Applied(r.CommitIndex())
	leading := r.State() == raft.Leader
	// A follower that works through a backlog proves nothing about its leader. A leader that does is making progress.
	if applied > w.applied && (leading || committed > w.committed) {
		w.committed, w.applied = committed, applied
		w.gaps = [2]time.Duration{w.gaps[1], w.Idle()}
		w.advanced.Store(new(now.Add(-w.Stalls.rest))) // the earliest that it may have happened
	}
	if term := r.CurrentTerm(); !leading || term != w.term || w.Stalls.Ops.IsRestoring() {
		w.term, w.leadingSince = term, now
	}
	// The part of the stall during which this process ran as the leader of this term.
	led := min(w.Stalls.age(now, *w.advanced.Load()), w.Stalls.age(now, w.leadingSince))
	timeout := w.timeout()
	w.report(w.describe(r))
	w.Refusing.Store(led > timeout)
	switch {
	case led <= timeout, w.Stalls.Ops.isApplyAdvancing(w.Stalls.Timeout):
		w.excused = now
	case len(w.blockers(r)) > 0:
		w.excused = now
		if min(led, now.Sub(w.forced)) > timeout*5/2 {
			w.forced = now
			w.ForceElection(r)
		}
	case w.Stalls.age(now, w.excused) > w.Grace:
		w.Stalls.Ops.Failure.Fail(DeathStalledCommit, errors.New(w.Stall()), *w.advanced.Load())
	}
}

// describe explains the stall, or returns "" if there is none.
func (w *CommitWatchdog) describe(r *raft.Raft) string {
	_, leader := r.LeaderWithID()
	if w.Idle()-w.Stalls.starvation.since(*w.advanced.Load()) <= w.timeout() || w.Stalls.Ops.IsRestoring() {
		return ""
	}
	stalled := fmt.Sprintf("commits are stalled: no log entry was committed for %s", w.Idle().Round(time.Second))
	switch {
	case leader == "":
		return w.Stall() // an election ends no stall, and no-leader is a state of its own
	case r.State() != raft.Leader:
		if !w.SendsProbes(string(leader)) {
			return "" // a leader of an older version commits nothing while idle
		}
		return fmt.Sprintf("%s; check the status and the log of the leader, %s", stalled, identity.NameOf(string(leader)))
	}
	if blockers := w.blockers(r); len(blockers) > 0 {
		return fmt.Sprintf("%s; replication to %s does not complete, check the network and the log there",
			stalled, strings.Join(blockers, " and "))
	}
	stalled += ", and no other controller is the cause"
	if err := w.ProbeErr.Load(); err != nil && *err != nil {
		stalled += fmt.Sprintf(" (%v)", *err)
	}
	return stalled
}

// report publishes the description of a stall and logs its start.
func (w *CommitWatchdog) report(problem string) {
	if problem == "" {
		w.problem.Store(nil)
	} else if w.problem.Swap(&problem) == nil {
		w.Logger.Warn("not ready until a log entry commits", "reason", problem)
	}
}

// blockers names the voters that keep the next entry from a quorum although this leader is trying to send it
// to them. It returns none if the leader appends nothing, sends nothing, or has the acknowledgements it needs.
func (w *CommitWatchdog) blockers(r *raft.Raft) []string {
	last := r.LastIndex()
	if r.CommitIndex() >= last {
		return nil
	}
	var names []string
	voters := raftstate.Latest(r).Voters()
	for _, id := range voters {
		c := w.Contacts.Get(id)
		trying := c.Sending > 0 || time.Since(c.Sent) < maxBackoff || w.IsRepairing()
		if id != w.ServerID && c.Match < last && (trying || !w.Contacts.IsAnswering(id)) {
			names = append(names, identity.NameOf(id))
		}
	}
	if len(voters)-len(names) > len(voters)/2 {
		return nil
	}
	return names
}
