package consensus

import (
	"sync/atomic"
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

	word  atomic.Pointer[string] // what Ready answers
	waits atomic.Pointer[string] // for whom the member waits, "" for nobody

	target   uint64    // commit index to reach after the start; only run
	caughtUp bool      // only run
	followed time.Time // when a leader was last followed; only run
	stalled  bool      // only run
}

func newMonitor(m *Member) *monitor {
	mon := &monitor{member: m, board: newBoard(), wake: make(chan raft.Observation, 16)}
	mon.setWord(ReadyJoining)
	mon.waitFor("")
	return mon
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
	mon.member.wg.Go(func() { mon.member.stalls.Ping(mon.member.ctx, r) })
	if mon.member.parts.replaced != nil {
		mon.member.wg.Go(func() { mon.member.stalls.WatchFile(mon.member.ctx, mon.member.parts.replaced) })
	}
	if mon.member.parts.keeper != nil {
		mon.member.wg.Go(func() { mon.member.stalls.WatchSnapshot(mon.member.ctx, mon.member.parts.keeper.Repair) })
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
		case <-m.failure.Done:
			mon.board.publish(Leadership{})
			mon.setWord(ReadyDead)
			return
		case <-m.ctx.Done():
			mon.board.publish(Leadership{})
			return
		}
	}
}

func (mon *monitor) look() {
	m := mon.member
	r := m.raft.Load()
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
	if word := mon.judge(r, l); word != mon.setWord(word) {
		m.logger.Info("readiness changed", "ready", word)
	}
}

// setWord replaces the word and returns the one before.
func (mon *monitor) setWord(word string) (before string) {
	if old := mon.word.Swap(&word); old != nil {
		return *old
	}
	return ""
}

// waitFor sets for whom the member waits.
func (mon *monitor) waitFor(whom string) { mon.waits.Store(&whom) }

func (mon *monitor) waitsFor() string { return *mon.waits.Load() }
