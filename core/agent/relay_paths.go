package agent

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/wire"
)

// The messages of a wide step carry a path: the agents that forward them between the caller's node and the host's.
// The caller's side chooses it with a direct.Tree, the host's agent answers along the last one that it has seen, and
// the agents between them keep nothing. No path is ever sent to the leader. See docs/decisions/0016-direct-links.md.

// maxForwarders bounds a path. It is enough for a million nodes.
const maxForwarders = 4

// returnPath is how the messages of one caller last reached this node.
type returnPath struct {
	via []string // nil: the path is broken, and the leader relays
	at  time.Time
}

// hopsOf lists the nodes that a message passes, in its direction. "" stands for a caller outside the job's nodes.
func hopsOf(m *wire.StepMessage) []string {
	hops := slices.Concat([]string{m.GetCallerNode()}, m.GetPath().GetVia(), []string{m.GetNode()})
	if m.GetToCaller() {
		slices.Reverse(hops)
	}
	return hops
}

// unlinked reports whether a node is not the job's, is lost or has no direct links.
func (j *linkedJob) unlinked(node string) bool { return node != "" && j.peer(node).GetAddress() == "" }

// validPath reports whether a message has come from the node before self on its path, and whether that path has no loop
// and only nodes of the job that are not lost.
func (j *linkedJob) validPath(m *wire.StepMessage, from, self string) bool {
	if len(m.GetPath().GetVia()) > maxForwarders || m.GetManager() || len(m.GetCaller()) > maxCallerName ||
		m.GetNode() == "" || slices.Contains(m.GetPath().GetVia(), "") {
		return false
	}
	hops := hopsOf(m)
	for i, node := range hops {
		if slices.Index(hops, node) != i || node != self && j.unlinked(node) {
			return false
		}
	}
	at := slices.Index(hops, self)
	return at > 0 && hops[at-1] == from
}

// noteReturnPath records how a message for this node's host has arrived.
func (j *linkedJob) noteReturnPath(caller string, via []string) {
	if len(via) == 0 {
		delete(j.returns, caller)
		return
	}
	if _, known := j.returns[caller]; !known && len(j.returns) >= maxCallerNames {
		oldest, at := "", time.Now()
		for name, path := range j.returns {
			if path.at.Before(at) {
				oldest, at = name, path.at
			}
		}
		delete(j.returns, oldest)
	}
	j.returns[caller] = returnPath{via, time.Now()}
}

// breakReturnPath has the leader relay a caller's answers until its next message arrives over a link. Otherwise all
// nodes below a failed one would dial the caller's node.
func (j *linkedJob) breakReturnPath(caller string) {
	if path, known := j.returns[caller]; known {
		j.returns[caller] = returnPath{at: path.at}
	}
}

// choosePath gives a message from this node to another a path, if it needs one. It returns false if the leader has to
// relay the message. It requires mu.
func (r *relay) choosePath(j *linkedJob, m *wire.StepMessage, to string) bool {
	var via []string
	if m.GetToCaller() {
		path, known := j.returns[m.GetCaller()]
		if known && !m.GetManager() && (path.via == nil || j.unlinked(to) || slices.ContainsFunc(path.via, j.unlinked)) {
			return false
		}
		via = path.via
	} else if caller := r.ends[endName{j.attempt, m.GetCaller()}]; caller != nil && m.GetCaller() != "" &&
		caller.uid == j.job.Spec.UID && j.peer(to).GetForwards() {
		via = r.treeOf(caller, j.attempt.Message(), m.GetCaller()).Via(to, m.GetNumber())
	}
	if len(via) > 0 && !m.GetManager() {
		m.Path = &wire.StepPath{Via: via}
	}
	return true
}

// treeOf returns the tree of a caller on this node. It requires mu.
func (r *relay) treeOf(caller *end, job *wire.RunningJob, name string) *direct.Tree {
	if caller.tree == nil {
		caller.tree = direct.NewTree(func(node string, via []string) {
			p := frame.Of(&wire.StepMessage{
				Job: job.GetJob(), Attempt: job.GetAttempt(), Node: node, Caller: name, CallerNode: r.node,
				Path: &wire.StepPath{Via: via, Probe: true},
			})
			p.UID = caller.uid
			r.route(p, false)
		})
	}
	return caller.tree
}

// hopOnPath returns the next hop of a message whose path has this node, but does not end here. It requires mu.
func (r *relay) hopOnPath(j *linkedJob, m *wire.StepMessage) hop {
	hops := hopsOf(m)
	switch next := hops[slices.Index(hops, r.node)+1]; {
	case next == "":
		link, known := j.callers[m.GetCaller()]
		if link == nil && known {
			return hop{refusal: callerDisconnected}
		}
		return hop{queue: link, detour: link == nil}
	case j.unlinked(next):
		return hop{detour: true}
	default:
		return hop{route: r.routeTo(j, next)}
	}
}

// detour takes a packet for which there is no link to the next node. The leader relays those of this node. Of the
// others, a host's agent is told of each, and a caller of its first, since its probes find any later fault.
func (r *relay) detour(p *frame.Packet) {
	m, path := p.Header, p.Header.GetPath()
	forwarded := slices.Contains(path.GetVia(), r.node)
	if !forwarded && !path.GetProbe() {
		m.Path = nil
		r.up.Put(p)
		return
	}
	p.Release()
	if forwarded && !path.GetProbe() && !path.GetBroken() && (m.GetToCaller() || m.GetNumber() == 1) {
		r.route(answerTo(p, &wire.StepPath{Via: path.GetVia(), Broken: true}), false)
	}
}

// takePath handles the path of a packet that has reached its last node, and reports whether the packet has more to say.
func (r *relay) takePath(j *linkedJob, p *frame.Packet) bool {
	m, path := p.Header, p.Header.GetPath()
	r.mu.Lock()
	caller := r.ends[endName{j.attempt, m.GetCaller()}]
	switch {
	case m.GetManager():
	case !m.GetToCaller() && path.GetBroken():
		if slices.Equal(j.returns[m.GetCaller()].via, path.GetVia()) {
			j.breakReturnPath(m.GetCaller())
		}
	case !m.GetToCaller():
		j.noteReturnPath(m.GetCaller(), path.GetVia())
		if j.prolong(path.GetCallerKey(), time.Now()) {
			r.links.store.changed(j.attempt)
		}
	case (path.GetProbe() || path.GetBroken()) && caller != nil && caller.tree != nil:
		caller.tree.Report(m.GetNode(), path.GetVia(), path.GetBroken())
	}
	r.mu.Unlock()
	if !path.GetProbe() && !path.GetBroken() {
		return true
	}
	p.Release()
	if path.GetProbe() && !m.GetToCaller() {
		r.route(answerTo(p, &wire.StepPath{Via: path.GetVia(), Probe: true}), false)
	}
	return false
}
