package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// monitor watches the member. Its run goroutine never touches the disk, Raft's main loop
// or the machine, so that it notices when one of them hangs; what may block is done by
// goroutines of their own, whose silence it measures.
type monitor struct {
	member *Member
	board  *board
	wake   chan raft.Observation // Raft changed state or leader; may overflow, ticks make up for it

	target   uint64    // commit index to reach after the start; only run
	caughtUp bool      // only run
	followed time.Time // when a leader was last followed; only run
	stalled  bool      // only run
}

func newMonitor(m *Member) *monitor {
	return &monitor{member: m, board: newBoard(), wake: make(chan raft.Observation, 16)}
}

// attach begins to watch raft.
func (mon *monitor) attach(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(mon.wake, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	}))
	mon.member.server.Tasks.Go(func() { mon.member.stalls.Ping(mon.member.server.Ctx, r) })
	if mon.member.parts.replaced != nil {
		mon.member.server.Tasks.Go(func() { mon.member.stalls.WatchFile(mon.member.server.Ctx, mon.member.parts.replaced) })
	}
	if mon.member.parts.keeper != nil {
		mon.member.server.Tasks.Go(func() { mon.member.stalls.WatchSnapshot(mon.member.server.Ctx, mon.member.parts.keeper.Repair) })
	}
}

// run looks at everything on each tick and whenever Raft changes, until the member
// closes.
func (mon *monitor) run() {
	m := mon.member
	ticker := time.NewTicker(m.cfg.inject.tick)
	defer ticker.Stop()
	for {
		mon.look()
		select {
		case <-ticker.C:
		case <-mon.wake:
		case <-m.server.Failure.Done:
			mon.board.publish(Leadership{})
			m.server.Readiness.Store(new(ReadyDead))
			return
		case <-m.server.Ctx.Done():
			mon.board.publish(Leadership{})
			return
		}
	}
}

func (mon *monitor) look() {
	m := mon.member
	r := m.server.Raft.Load()
	m.stalls.Check(r)
	if r != nil && m.Fenced() == nil {
		m.lookForRemoval(r)
		m.commits.Check(r)
		m.SyncedAt() // a leader's contacts count only while it leads
	}
	l := m.look(r)
	if mon.board.publish(l) {
		m.logger.Info("leadership changed", "leader", l.LeaderName, "addr", l.LeaderAddress, "term", l.Term, "leading", l.Leading)
	}
	if word := mon.judge(r, l); word != *m.server.Readiness.Swap(&word) {
		m.logger.Info("readiness changed", "ready", word)
	}
}
