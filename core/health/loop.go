package health

import (
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// namedNodes is how many nodes are logged by name when many change at once.
const namedNodes = 10

// gather is how long the words of checks on several nodes are waited for, to make one
// command of them.
const gather = 100 * time.Millisecond

// Run marks nodes down and up, and does what checks say, until ctx is done, and then returns nil. It is a task of
// the leader. Whatever was heard before it starts is forgotten.
func (m *Monitor) Run(ctx context.Context) error {
	if m.config.PreviousTermEnd != nil {
		m.outage = m.config.PreviousTermEnd()
	}
	m.forgive()
	defer m.stopListening()
	m.noteChecked(m.heardAll())
	m.limited = false
	defer m.withheld.Store(0)
	ticker := time.NewTicker(m.config.HeartbeatEvery)
	defer ticker.Stop()
	for {
		watchdog.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-m.news:
			m.gatherNews(ctx)
			continue
		case <-ticker.C:
		}
		watchdog.Busy(ctx)
		// A controller that was itself stopped for a while, by a debugger or a paused
		// virtual machine, could not hear anybody: that says nothing about the nodes.
		if late := m.clock().Sub(m.listening.checked); late > missedBeats*m.config.HeartbeatEvery {
			m.log.Warn("this controller was stalled, restarting the grace period of all nodes", "duration", late)
			m.forgive()
		}
		settled := m.heardAll()
		m.check(ctx)
		m.followChecks(ctx)
		m.noteChecked(settled)
	}
}

// gatherNews does what checks say as soon as they have said it.
func (m *Monitor) gatherNews(ctx context.Context) {
	if retry.Sleep(ctx, gather) {
		watchdog.Busy(ctx)
		m.followChecks(ctx)
	}
}

// forgive forgets all heartbeats, so that every node starts a whole grace period, and has
// time to find this controller again.
func (m *Monitor) forgive() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.beats)
	clear(m.failing)
	now := m.clock()
	m.listening = listening{since: now, checked: now}
	from := now.Add(m.config.Reconnect)
	for node := range m.view().Nodes() {
		m.beatOf(node, from)
	}
}

// check proposes what follows from the silence of some nodes and the return of others.
func (m *Monitor) check(ctx context.Context) {
	view := m.view()
	for marks := m.judge(view); len(marks) > 0; {
		n := marksOfOneEntry(view, marks)
		if !m.mark(ctx, marks[:n]) {
			return
		}
		marks = marks[n:]
	}
}

// maxMarkedRecords bounds the nodes and jobs that one entry changes, when many busy nodes fail together.
const maxMarkedRecords = 1500

func marksOfOneEntry(view *state.View, marks []core.NodeMark) int {
	records := 0
	for n, mark := range marks {
		records++
		if mark.Down {
			records += 2 * int(view.Node(mark.Name).Jobs) // a requeued job also leaves its attempt
		}
		if records > maxMarkedRecords && n > 0 {
			return n
		}
	}
	return len(marks)
}

// mark proposes marks, and reports whether they were applied.
func (m *Monitor) mark(ctx context.Context, marks []core.NodeMark) bool {
	bounded, cancel := context.WithTimeout(ctx, m.config.ProposeTimeout)
	defer cancel()
	if _, err := m.proposer.Propose(bounded, core.MarkNodes{Marks: marks}); err != nil {
		if ctx.Err() == nil {
			m.log.Warn("cannot record node states, retrying", "nodes", len(marks), "error", err)
		}
		return false
	}
	m.tell(marks)
	return true
}

// judge returns what ought to change of a view.
func (m *Monitor) judge(view *state.View) []core.NodeMark {
	now := m.clock()
	m.mu.Lock()
	defer m.mu.Unlock()
	var marks []core.NodeMark
	m.suspectOwnNetwork(view, now)
	for node := range view.Nodes() {
		if !node.ResumeAt.IsZero() && !node.ResumeAt.After(now) {
			marks = append(marks, core.NodeMark{Name: node.Name, Resume: true})
		}
		b := m.beatOf(node, now)
		silence := now.Sub(b.since)
		switch power := &node.Power; {
		case power.State == core.PoweringUp && b.power.heard && view.CommandCall(power.Call) == nil: // it was never off
			marks = append(marks, core.NodeMark{Name: node.Name})
		case power.State == core.Rebooting && now.Sub(b.power.seen) >= m.config.RebootTimeout:
			b.streak = 0
			marks = append(marks, core.NodeMark{
				Name: node.Name, Down: true, Reason: fmt.Sprintf("not back from its reboot after %v", m.config.RebootTimeout),
			})
		case power.State != "":
			b.since = now
		case node.Down && b.streak >= m.config.RecoverAfter && silence < missedBeats*m.config.HeartbeatEvery:
			marks = append(marks, core.NodeMark{Name: node.Name})
		case !node.Down && silence >= m.silenceLimit(b.since, now):
			b.streak = 0
			heard := b.heard
			if heard.IsZero() && !node.RegisteredAt.After(m.outage) {
				heard = m.outage
			}
			marks = append(marks, core.NodeMark{
				Name: node.Name, Down: true, Reason: fmt.Sprintf("no heartbeat for %gs", m.config.DownAfter.Seconds()),
				HeardAt: heard,
			})
		}
	}
	return marks
}

// handoverTime is enough for a leader to learn that it is unreachable, and to transfer leadership.
const handoverTime = 20 * time.Second

// extraTime is what a silent node gets if the fault may be the leader's.
func (m *Monitor) extraTime() time.Duration { return max(m.config.Reconnect, handoverTime) }

// silenceLimit returns the silence after which a node that was last heard at since is down. Agents reconnect one by one
// after a network fault, so the extra time outlasts the suspicion.
func (m *Monitor) silenceLimit(since, now time.Time) time.Duration {
	if m.missedBeat(m.suspected.Sub(since)) && now.Sub(m.suspected) < m.extraTime() {
		return m.config.DownAfter + m.extraTime()
	}
	return m.config.DownAfter
}

func (m *Monitor) missedBeat(silence time.Duration) bool {
	return silence >= min(m.config.DownAfter, m.config.HeartbeatEvery*6/5)
}

// suspectOwnNetwork records that the fault may be the leader's own: most nodes are silent at once, or the leader may be
// about to hand over. The caller holds mu.
func (m *Monitor) suspectOwnNetwork(view *state.View, now time.Time) {
	var up, silent, overdue int
	for node := range view.Nodes() {
		if node.Down || node.Power.State != "" {
			continue
		}
		up++
		b := m.beatOf(node, now)
		silence := now.Sub(b.since)
		if silence >= m.config.DownAfter {
			overdue++
		}
		// A node that this leader has never heard has had Reconnect already.
		if !b.heard.IsZero() && m.missedBeat(silence) {
			silent++
		}
	}
	suspect := silent > 1 && silent > up/2 || m.config.HandingOver != nil && m.config.HandingOver()
	if suspect {
		m.suspected = now
	}
	waited := m.waiting
	m.waiting = suspect && overdue > 0
	if m.waiting && !waited {
		m.log.Warn("silent nodes get more time, because the fault may be in this controller's network", "nodes", silent, "duration", m.extraTime())
	}
}

func (m *Monitor) tell(marks []core.NodeMark) {
	for i, mark := range marks {
		switch {
		case i == namedNodes:
			m.log.Warn("further nodes changed state", "nodes", len(marks)-namedNodes)
			return
		case mark.Resume:
			m.log.Info("node is resumed, as its drain has asked", "node", mark.Name)
		case mark.Down:
			m.log.Warn("node is down", "node", mark.Name, "reason", mark.Reason)
		default:
			m.log.Info("node is up again", "node", mark.Name)
		}
	}
}
