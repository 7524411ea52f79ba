// Package pacing slows the starts on a node while jobs that have failed there await their verdict. Otherwise a node
// that fails each job at once would consume the queue before its checks have answered.
//
// A node starts nothing while it has as many open verdicts as its limit. The limit begins at one. It doubles whenever
// verdicts end that had reached it, so that jobs which fail by themselves soon follow each other quickly again.
//
// A broken node that the drain limit keeps in service gets its verdicts at once. It rests after each failed job instead.
//
// Nothing here is in the log: the open verdicts follow from the state, and a new leader begins with the lowest limits.
package pacing

import (
	"math/bits"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

const (
	maxLimit = 64

	// memory is for how long a node without open verdicts keeps its limit.
	memory = 10 * time.Second

	// slowCheck is after how long without a verdict the limit counts as one higher, and again whenever that time has
	// doubled. One user's failure then does not idle a node for as long as a slow check takes.
	slowCheck = 10 * time.Second

	// rest is for how long a broken node starts nothing after a job has failed there.
	rest = time.Minute
)

// Pacer is for one goroutine. The zero value is ready.
type Pacer struct {
	IsBroken func(node string) bool // reports whether the last run of a check has found that; nil: never

	nodes map[string]*pace
}

// pace is the record of a node that has had open verdicts within memory.
type pace struct {
	open       map[core.JobID]bool
	limit      int
	hasReached bool      // since verdicts last ended
	since      time.Time // when verdicts last ended, or else when the first of the open ones began
}

// Paused returns the nodes that start no job now.
func (p *Pacer) Paused(view *state.View, now time.Time) map[string]bool {
	return p.pausedBy(openVerdicts(view), now)
}

func (p *Pacer) pausedBy(open map[string]map[core.JobID]bool, now time.Time) map[string]bool {
	if p.nodes == nil {
		p.nodes = map[string]*pace{}
	}
	for name, node := range p.nodes {
		if len(node.open) == 0 && now.Sub(node.since) >= memory && !p.rests(name, now) {
			delete(p.nodes, name)
		}
	}
	for name := range open {
		if p.nodes[name] == nil {
			p.nodes[name] = &pace{limit: 1}
		}
	}
	paused := map[string]bool{}
	for name, node := range p.nodes {
		if node.follow(open[name], now) || p.rests(name, now) {
			paused[name] = true
		}
	}
	return paused
}

func (p *Pacer) rests(node string, now time.Time) bool {
	return now.Sub(p.nodes[node].since) < rest && p.IsBroken != nil && p.IsBroken(node)
}

// follow takes the jobs whose verdict is open now, and reports whether the node is paused.
func (n *pace) follow(open map[core.JobID]bool, now time.Time) bool {
	hasEnded := false
	for job := range n.open {
		hasEnded = hasEnded || !open[job]
	}
	if hasEnded && n.hasReached {
		n.limit, n.hasReached = min(2*n.limit, maxLimit), false
	}
	if hasEnded || (len(n.open) == 0 && len(open) > 0) {
		n.since = now
	}
	n.open = open
	n.hasReached = n.hasReached || len(open) >= n.limit
	extra := bits.Len(uint(max(0, now.Sub(n.since)/slowCheck)))
	return len(open) >= n.limit+extra
}

// openVerdicts returns, by node, the jobs that have failed and about which an automation has not decided yet.
func openVerdicts(view *state.View) map[string]map[core.JobID]bool {
	blamers := view.Blamers()
	if len(blamers) == 0 {
		return nil
	}
	open := map[string]map[core.JobID]bool{}
	for call := range view.CommandCalls() {
		awaitsAnswer := call.Command == core.EndCommand && call.Attempt == 0
		if (!awaitsAnswer && call.Command != core.CheckCommand) || !slices.Contains(blamers, call.Slot) {
			continue
		}
		job := view.Job(call.Job)
		if job == nil || !job.HasFailure() {
			continue
		}
		for _, node := range nodesOf(view, job) {
			if open[node] == nil {
				open[node] = map[core.JobID]bool{}
			}
			open[node][job.ID] = true
		}
	}
	return open
}

// nodesOf returns the nodes of a job, with those of its other components.
func nodesOf(view *state.View, job *core.Job) []string {
	nodes := job.NodeNames()
	for id := range job.Components() {
		if component := view.Job(id); component != nil {
			nodes = slices.Concat(nodes, component.NodeNames())
		}
	}
	return nodes
}
