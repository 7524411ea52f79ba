// Package health decides whether a member is ready to serve. Monitor runs the watchdogs of package failstop, and publishes
// readiness and leadership. Paths probes the other members' ports, and Reachability acts on the results.
package health

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// Config configures a Monitor.
type Config struct {
	Server   *local.Server
	Progress *raftstate.Progress
	Stalls   *failstop.StallWatchdog
	Commits  *failstop.CommitWatchdog
	Logger   hclog.Logger

	HeartbeatTimeout, LeaderGrace time.Duration
	Lease                         time.Duration // for which one check makes the member ready

	CheckRemoval func(*raft.Raft)
	IsRemoved    func() bool
	IsServed     func() bool // see fsm.Level
	SyncedAt     func() time.Time
	Transfer     func(ctx context.Context, ref string) error
}

// Monitor decides readiness and leadership. Its goroutine never waits for the disk, raft's main loop or the state
// machine, so that it notices when one of them hangs.
type Monitor struct {
	Config
	Wake         chan raft.Observation // Raft changed state or leader; may overflow, ticks make up for it
	ReadyChanged chan struct{}         // holds a token after a change of readiness

	mu      sync.Mutex
	current Leadership    // guarded by mu
	changed chan struct{} // guarded by mu; closed when current is replaced

	target   uint64    // commit index to reach after the start; only Run
	caughtUp bool      // only Run
	followed time.Time // when a leader was last followed; only Run
	stalled  bool      // only Run
}

// NewMonitor returns a monitor. The caller starts Run.
func NewMonitor(cfg Config) *Monitor {
	return &Monitor{Config: cfg, changed: make(chan struct{}), Wake: make(chan raft.Observation, 16), ReadyChanged: make(chan struct{}, 1)}
}

// Attach subscribes to raft's changes of state and leader, without ever blocking it.
func (mon *Monitor) Attach(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(mon.Wake, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	}))
}

// Run checks the member at each tick and each change of Raft, until it fails or closes.
func (mon *Monitor) Run(ctx context.Context) error {
	for {
		watchdog.Busy(ctx)
		mon.check()
		next := mon.Stalls.NextCheck(mon.isSteady())
		watchdog.Idle(ctx)
		select {
		case <-time.After(next):
		case <-mon.Wake:
		case <-mon.Server.Failure.Done:
			mon.publish(Leadership{})
			mon.Server.Readiness.Store(&local.Verdict{State: local.ReadyDead})
			return nil
		case <-ctx.Done():
			mon.publish(Leadership{})
			return nil
		}
	}
}

// isSteady reports whether the member is ready, and no timeout is near that would change that.
func (mon *Monitor) isSteady() bool {
	_, ready := mon.Server.Ready()
	leadership, _ := mon.Leadership()
	return ready && leadership.LeaderID != "" && mon.Commits.Idle() < mon.Commits.MinTimeout/2
}

func (mon *Monitor) check() {
	r := mon.Server.Raft.Load()
	mon.Stalls.Check(r)
	if r != nil && mon.Server.Fenced() == nil {
		mon.CheckRemoval(r)
		mon.Commits.Check(r)
		mon.SyncedAt() // a leader's contacts count only while it leads
	}
	l := mon.leadership(r)
	if mon.publish(l) {
		mon.Logger.Info("leadership changed", "leader", l.LeaderName, "addr", l.LeaderAddress, "term", l.Term, "leading", l.Leading)
	}
	state := mon.readiness(r, l)
	before, _ := mon.Server.Ready()
	stored := mon.Server.Readiness.Swap(&local.Verdict{State: state, Expires: time.Now().Add(mon.Lease)})
	hadExpired := stored.State == local.ReadyOK && before == local.ReadyStalled
	if state != stored.State || hadExpired {
		chans.Notify(mon.ReadyChanged)
		mon.Logger.Info("readiness changed", "ready", state)
	}
}

func (mon *Monitor) leadership(r *raft.Raft) Leadership {
	if r == nil || mon.Server.Stopping.Load() || mon.Server.Failure.Failed() || mon.Server.Fenced() != nil {
		return Leadership{}
	}
	address, id := r.LeaderWithID()
	return Leadership{
		Leading:  mon.Server.Leads(r) && mon.IsServed(),
		LeaderID: string(id), LeaderName: identity.NameOf(string(id)), LeaderAddress: string(address),
		Term: r.CurrentTerm(),
	}
}

// readiness returns the readiness state. The first condition that holds decides.
func (mon *Monitor) readiness(r *raft.Raft, l Leadership) string {
	switch {
	case mon.Server.Failure.Failed():
		return local.ReadyDead
	case mon.Server.Fenced() != nil:
		return local.ReadySplitBrain
	case mon.Stalls.Ops.IsRestoring() || mon.Server.Installing.Load():
		return local.ReadyRestoring
	case r == nil:
		return local.ReadyJoining
	case mon.checkStall(r):
		return local.ReadyStalled
	case mon.IsRemoved():
		return local.ReadyRemoved
	case !raftstate.IsListed(r, mon.Server.ID):
		return local.ReadyJoining
	case r.State() == raft.Leader && mon.Progress.Replaying(r.CurrentTerm(), r.CommitIndex()), mon.isReplaying(r.CommitIndex()):
		return local.ReadyCatchingUp
	case !mon.hasLeader(r, l):
		return local.ReadyNoLeader
	case !mon.hasCaughtUp(r):
		return local.ReadyCatchingUp
	case mon.Commits.Stall() != "":
		return local.ReadyStalled
	case !mon.IsServed():
		return local.ReadyUpgrading
	}
	return local.ReadyOK
}

// checkStall reports a stall. A leader tries to transfer leadership, which works while its main loop still runs.
func (mon *Monitor) checkStall(r *raft.Raft) bool {
	stalled := mon.Stalls.IsStalled()
	if stalled && !mon.stalled && r.State() == raft.Leader {
		mon.Server.Tasks.Go(func() {
			ctx, cancel := context.WithTimeout(mon.Server.Ctx, mon.Stalls.Timeout)
			defer cancel()
			if err := mon.Transfer(ctx, ""); err != nil {
				mon.Logger.Warn("cannot transfer leadership while stalled", "error", err)
			}
		})
	}
	mon.stalled = stalled
	return stalled
}

// hasLeader reports whether requests can reach a leader. A follower stays ready for LeaderGrace without one: all
// followers lose it together, and a service without a ready endpoint drops requests that could have waited.
func (mon *Monitor) hasLeader(r *raft.Raft, l Leadership) bool {
	if r.State() == raft.Leader {
		mon.followed = time.Time{} // no grace for a leader that steps down
		return mon.Server.Leads(r)
	}
	now := time.Now()
	if l.LeaderID != "" && now.Sub(r.LastContact()) < 3*mon.HeartbeatTimeout {
		mon.followed = now
	}
	return !mon.followed.IsZero() && now.Sub(mon.followed) < mon.LeaderGrace
}

// isReplaying reports whether a member that began to catch up has committed entries left to apply. They hold up Raft's
// main loop, so it may not hear from its leader meanwhile.
func (mon *Monitor) isReplaying(commit uint64) bool {
	return !mon.caughtUp && mon.target > 0 && mon.Progress.Applied(commit) < commit
}

// hasCaughtUp reports whether the state machine has reached the first commit index that this member learned.
func (mon *Monitor) hasCaughtUp(r *raft.Raft) bool {
	if mon.caughtUp {
		return true
	}
	if mon.target == 0 {
		mon.target = mon.Progress.LeaderCommit()
		if mon.Server.Leads(r) {
			mon.target = r.CommitIndex()
		}
	}
	mon.caughtUp = mon.target > 0 && r.CommitIndex() >= mon.target && mon.Progress.Applied(mon.target) >= mon.target
	return mon.caughtUp
}

// Leadership describes the leader as this member knows it.
type Leadership struct {
	Leading       bool   // this member leads and has applied all that its predecessors committed
	LeaderID      string // name#incarnation; empty when no leader is known
	LeaderName    string
	LeaderAddress string // of its Raft port
	Term          uint64
}

// Leadership returns the current leadership, and a channel that closes when it changes.
func (mon *Monitor) Leadership() (Leadership, <-chan struct{}) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	return mon.current, mon.changed
}

// publish replaces the current value if it differs.
func (mon *Monitor) publish(l Leadership) (changed bool) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if l == mon.current {
		return false
	}
	mon.current = l
	close(mon.changed)
	mon.changed = make(chan struct{})
	return true
}
