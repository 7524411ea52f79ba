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
)

// Config configures a Monitor.
type Config struct {
	Server   *local.Server
	Progress *raftstate.Progress
	Stalls   *failstop.StallWatchdog
	Commits  *failstop.CommitWatchdog
	Logger   hclog.Logger

	HeartbeatTimeout, LeaderGrace time.Duration

	CheckRemoval func(*raft.Raft)
	IsRemoved    func() bool
	SyncedAt     func() time.Time
	Transfer     func(ctx context.Context, ref string) error
}

// Monitor watches the member. Its run goroutine never touches the disk, Raft's main loop
// or the machine, so that it notices when one of them hangs; what may block is done by
// goroutines of their own, whose silence it measures.
type Monitor struct {
	Config
	board board
	Wake  chan raft.Observation // Raft changed state or leader; may overflow, ticks make up for it

	target   uint64    // commit index to reach after the start; only run
	caughtUp bool      // only run
	followed time.Time // when a leader was last followed; only run
	stalled  bool      // only run
}

// NewMonitor returns a monitor. The caller starts Run.
func NewMonitor(cfg Config) *Monitor {
	return &Monitor{Config: cfg, board: board{changed: make(chan struct{})}, Wake: make(chan raft.Observation, 16)}
}

// Attach begins to watch raft.
func (mon *Monitor) Attach(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(mon.Wake, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	}))
}

// Run looks at everything on each tick and whenever Raft changes, until the member
// closes.
func (mon *Monitor) Run() {
	ticker := time.NewTicker(mon.Stalls.Tick)
	defer ticker.Stop()
	for {
		mon.look()
		select {
		case <-ticker.C:
		case <-mon.Wake:
		case <-mon.Server.Failure.Done:
			mon.board.publish(Leadership{})
			mon.Server.Readiness.Store(new(local.ReadyDead))
			return
		case <-mon.Server.Ctx.Done():
			mon.board.publish(Leadership{})
			return
		}
	}
}

func (mon *Monitor) look() {
	r := mon.Server.Raft.Load()
	mon.Stalls.Check(r)
	if r != nil && mon.Server.Fenced() == nil {
		mon.CheckRemoval(r)
		mon.Commits.Check(r)
		mon.SyncedAt() // a leader's contacts count only while it leads
	}
	l := mon.leadership(r)
	if mon.board.publish(l) {
		mon.Logger.Info("leadership changed", "leader", l.LeaderName, "addr", l.LeaderAddress, "term", l.Term, "leading", l.Leading)
	}
	if word := mon.judge(r, l); word != *mon.Server.Readiness.Swap(&word) {
		mon.Logger.Info("readiness changed", "ready", word)
	}
}

// leadership reads the leadership off raft.
func (mon *Monitor) leadership(r *raft.Raft) Leadership {
	if r == nil || mon.Server.Stopping.Load() || mon.Server.Failure.Failed() || mon.Server.Fenced() != nil {
		return Leadership{}
	}
	address, id := r.LeaderWithID()
	return Leadership{
		Leading:  mon.Server.Leads(r),
		LeaderID: string(id), LeaderName: identity.NameOf(string(id)), LeaderAddress: string(address),
		Term: r.CurrentTerm(),
	}
}

// judge finds the word. Only the monitor's run goroutine calls it.
func (mon *Monitor) judge(r *raft.Raft, l Leadership) string {
	switch {
	case mon.Server.Failure.Failed():
		return local.ReadyDead
	case mon.Server.Fenced() != nil:
		return local.ReadySplitBrain
	case mon.Stalls.Ops.IsRestoring():
		return local.ReadyRestoring
	case r == nil:
		return local.ReadyJoining
	case mon.judgeStall(r):
		return local.ReadyStalled
	case mon.IsRemoved():
		return local.ReadyRemoved
	case !raftstate.IsListed(r, mon.Server.ID):
		return local.ReadyJoining
	case r.State() == raft.Leader && mon.Progress.Replaying(r.CurrentTerm(), r.CommitIndex()):
		return local.ReadyCatchingUp
	case !mon.hasLeader(r, l):
		return local.ReadyNoLeader
	case !mon.hasCaughtUp(r, l):
		return local.ReadyCatchingUp
	case mon.Commits.Stall() != "":
		return local.ReadyStalled
	}
	return local.ReadyOK
}

// judgeStall reports a stall; a leader that stalls tries to give leadership away, which
// helps while its main loop still turns.
func (mon *Monitor) judgeStall(r *raft.Raft) bool {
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

// hasLeader reports whether requests can reach a leader. A leader must be established,
// and its lease ends it when the quorum is silent. A follower stays ready for a grace
// when it loses its leader: all followers lose it at the same moment, and a service
// whose every endpoint is unready drops requests that would only have had to wait.
func (mon *Monitor) hasLeader(r *raft.Raft, l Leadership) bool {
	if r.State() == raft.Leader {
		mon.followed = time.Time{} // no grace for a leader that steps down
		return l.Leading
	}
	now := time.Now()
	if l.LeaderID != "" && now.Sub(r.LastContact()) < 3*mon.HeartbeatTimeout {
		mon.followed = now
	}
	return !mon.followed.IsZero() && now.Sub(mon.followed) < mon.LeaderGrace
}

// hasCaughtUp reports whether the state machine has ever held what was committed when
// this member first heard of a leader.
func (mon *Monitor) hasCaughtUp(r *raft.Raft, l Leadership) bool {
	if mon.caughtUp {
		return true
	}
	p := mon.Progress
	if mon.target == 0 {
		mon.target = p.LeaderCommit()
		if l.Leading {
			mon.target = r.CommitIndex()
		}
	}
	mon.caughtUp = mon.target > 0 && r.CommitIndex() >= mon.target && p.Applied(mon.target) >= mon.target
	return mon.caughtUp
}

// Leadership is who leads, as this member knows it.
type Leadership struct {
	Leading       bool   // this member leads and has applied all that its predecessors committed
	LeaderID      string // name#incarnation; empty when no leader is known
	LeaderName    string
	LeaderAddress string // of its Raft port
	Term          uint64
}

// board publishes the current Leadership.
type board struct {
	mu      sync.Mutex
	current Leadership    // guarded by mu
	changed chan struct{} // guarded by mu; closed when current is replaced
}

// Leadership returns the current leadership, and a channel that closes when it changes.
func (mon *Monitor) Leadership() (Leadership, <-chan struct{}) {
	b := &mon.board
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current, b.changed
}

// publish replaces the current value if it differs.
func (b *board) publish(l Leadership) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l == b.current {
		return false
	}
	b.current = l
	close(b.changed)
	b.changed = make(chan struct{})
	return true
}
