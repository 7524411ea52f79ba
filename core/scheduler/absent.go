package scheduler

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
)

// reconnectGrace is how long a job waits for the agent of its chosen node before it is placed elsewhere. It covers
// an agent's restart and a failover, which must cost no job its backfill reservation.
const reconnectGrace = 5 * time.Second

// While this many nodes are hidden, those that return stay hidden for up to another reconnectGrace. Each change makes
// the next cycle assess the whole queue again, which would compete with the handshakes of the other agents.
const manyHidden = 256

// pausePoll is how often a cycle looks for the end of a pause, which may change no state.
const pausePoll = time.Second

// absentNodes keeps jobs off nodes whose agent is disconnected but which are not down yet. A job started there
// would end as NODE_FAIL without having run. It treats nodes that are paused alike.
type absentNodes struct {
	agents Agents // may be nil
	pauses Pauses // likewise

	paused map[string]bool // in the last view; only the goroutine in Run or Cycle

	since  map[string]time.Time            // by node; only the goroutine in Run or Cycle
	frozen time.Time                       // until when hidden stays as it is; likewise
	hidden atomic.Pointer[map[string]bool] // nodes past the grace, which policies see as down; replaced whole
}

// refresh forgets the nodes that are back or down, and hides those past the grace. It reports whether it forgot any.
func (a *absentNodes) refresh(view *state.View, now time.Time) (changed bool) {
	a.followPauses(view)
	if len(a.since) == 0 {
		a.hidden.Store(nil)
		return false
	}
	hidden := make(map[string]bool)
	var gone []string
	for name, since := range a.since {
		if node := view.Node(name); node == nil || node.Down || node.Power.State != "" || !a.isAbsent(node) {
			gone = append(gone, name)
		} else if now.Sub(since).Abs() >= reconnectGrace {
			hidden[name] = true
		}
	}
	if left := a.frozen.Sub(now); len(hidden) < manyHidden {
		a.frozen = time.Time{}
	} else if left > 0 && left <= reconnectGrace {
		return false
	} else if !maps.Equal(hidden, a.hiddenNodes()) {
		a.frozen = now.Add(reconnectGrace)
	}
	for _, name := range gone {
		delete(a.since, name)
	}
	a.hidden.Store(&hidden)
	return len(gone) > 0
}

func (a *absentNodes) followPauses(view *state.View) {
	if a.pauses != nil {
		a.paused = a.pauses.Paused(view)
	}
}

func (a *absentNodes) isAbsent(node *core.Node) bool {
	return a.paused[node.Name] || !a.agents.Connected(node)
}

func (a *absentNodes) hiddenNodes() map[string]bool {
	if hidden := a.hidden.Load(); hidden != nil {
		return *hidden
	}
	return nil
}

// deferStarts returns the starts whose nodes are all present, and asks for a cycle at the end of the grace.
func (a *absentNodes) deferStarts(q *eligible.Queue, view *state.View, starts []core.Start, now time.Time) []core.Start {
	if len(starts) > 0 {
		a.followPauses(view)
	}
	needsAbsent := func(start core.Start) bool {
		return slices.ContainsFunc(start.Nodes, func(name string) bool {
			return a.isAbsent(q.Nodes.List[q.Nodes.Rows[name]])
		})
	}
	if a.agents != nil && slices.ContainsFunc(starts, needsAbsent) {
		a.noteAll(q.Nodes.List, now)
		starts = slices.DeleteFunc(slices.Clone(starts), func(start core.Start) bool {
			return slices.ContainsFunc(start.Nodes, func(name string) bool { return !a.since[name].IsZero() })
		})
	}
	if a.frozen.After(now) {
		q.WakeAt(a.frozen)
	}
	for name, since := range a.since {
		if a.paused[name] {
			q.PollAt(q.Now.Add(pausePoll))
		}
		if end := since.Add(reconnectGrace); end.After(now) {
			q.WakeAt(end)
		}
	}
	return starts
}

// noteAll starts the grace of every disconnected node, so that a job does not wait for one after another.
func (a *absentNodes) noteAll(nodes []*core.Node, now time.Time) {
	if a.since == nil {
		a.since = make(map[string]time.Time)
	}
	for _, node := range nodes {
		if a.since[node.Name].IsZero() && !node.Down && a.isAbsent(node) {
			a.since[node.Name] = now
		}
	}
}
