package direct

import (
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/widejob"
)

const (
	// FanOut is how many nodes a caller reaches directly, and how many each of them forwards to.
	FanOut = widejob.FanOut

	// FailoverTime is the longest time until a Tree bypasses a node that has stopped forwarding, if that is
	// the only fault.
	FailoverTime = (missedProbes + 1) * treeProbeInterval

	treeProbeInterval = 2 * time.Second
	missedProbes      = 2
	quietRounds       = 8 // between the probes of a node that forwards nothing and gives no cause for doubt

	// When many answers are late at once, the cause is more likely load than as many faults, and new links would add to it.
	missedWhenCongested = 15
	congestionRounds    = 3 // for which the tree stays patient afterwards
)

// Tree chooses the agents that forward the messages of one caller. Nodes take their places in the order of their first
// message, level by level. Once there are more than FanOut, the tree probes nodes along their paths: forwarders in
// every round, and the others if a message had to be repeated, or else rarely. A node that does not answer is
// bypassed for good: the caller then reaches it and its children directly.
type Tree struct {
	probe func(node string, via []string)

	mu        sync.Mutex
	branches  []branch       // guarded by mu, like all below
	index     map[string]int // of branches, by node
	timer     *time.Timer    // nil: no node is forwarded to
	closed    bool
	congested int // rounds for which missedWhenCongested applies
	round     int
}

type branch struct {
	node     string
	missed   int // probes since its last answer
	brokenAt int // 1 + missed at the first notice of a broken path since then; 0: none
	bypassed bool
	sent     uint64 // the highest number of a message to it
	doubted  bool   // it is to be probed in the next round
	probed   bool   // in the last round
}

// NewTree returns an empty tree, which the caller must close. probe sends a probe along a path and must not block.
func NewTree(probe func(node string, via []string)) *Tree {
	return &Tree{probe: probe, index: map[string]int{}}
}

// Close ends the probes.
func (t *Tree) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
}

// parent returns a negative number for the nodes of the first level.
func parent(i int) int { return i/FanOut - 1 }

// Via returns the nodes that forward a message from the caller to a node, beginning at the caller. number is the
// message's, or 0. It adds an unknown node, whose agent must support forwarding.
func (t *Tree) Via(node string, number uint64) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, known := t.index[node]
	if !known {
		i = len(t.branches)
		t.index[node], t.branches = i, append(t.branches, branch{node: node})
		if i == FanOut {
			t.timer = time.AfterFunc(treeProbeInterval, t.probeAll)
		}
	}
	b := &t.branches[i]
	b.doubted = b.doubted || number != 0 && number <= b.sent
	b.sent = max(b.sent, number)
	return t.via(i)
}

func (t *Tree) via(i int) (via []string) {
	if t.branches[i].bypassed {
		return nil
	}
	for i = parent(i); i >= 0 && !t.branches[i].bypassed; i = parent(i) {
		via = append(via, t.branches[i].node)
	}
	slices.Reverse(via)
	return via
}

// Allows reports whether the tree has, or may have had, this path to a node.
func (t *Tree) Allows(node string, via []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, known := t.index[node]
	for _, forwarder := range slices.Backward(via) {
		if i = parent(i); i < 0 || t.branches[i].node != forwarder {
			return false
		}
	}
	return known
}

// Report takes the answer to a probe, or with broken a forwarder's notice that it cannot reach the next node.
func (t *Tree) Report(node string, via []string, broken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, known := t.index[node]
	if !known || !slices.Equal(via, t.via(i)) { // it is about an earlier path
		return
	}
	switch b := &t.branches[i]; {
	case !broken:
		b.missed, b.brokenAt = 0, 0
	case b.brokenAt == 0: // the link may only be slow to come up
		b.brokenAt, b.doubted = b.missed+1, true
	case b.missed >= max(missedProbes, b.brokenAt):
		b.bypassed = true
	}
}

// probeAll counts rounds instead of time, so that a caller that was stopped bypasses nothing when it continues.
func (t *Tree) probeAll() {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return
	}
	t.bypassSilent()
	t.round++
	var nodes []string
	var paths [][]string
	for i := range t.branches {
		b, forwards := &t.branches[i], i <= parent(len(t.branches)-1)
		b.probed = forwards || b.doubted || b.missed > 0 || (i+t.round)%quietRounds == 0
		if b.probed {
			b.missed, b.doubted = b.missed+1, false
			nodes, paths = append(nodes, b.node), append(paths, t.via(i))
		}
	}
	t.timer.Reset(treeProbeInterval)
	t.mu.Unlock()
	for i, node := range nodes {
		t.probe(node, paths[i])
	}
}

// suspect reports whether a node has missed a probe that the node before it on its path has answered.
func (t *Tree) suspect(i int) bool {
	above := parent(i)
	return !t.branches[i].bypassed && t.branches[i].missed > 0 &&
		(above < 0 || t.branches[above].bypassed || t.branches[above].missed == 0)
}

// patience returns after how many missed probes a node is bypassed in this round.
func (t *Tree) patience() int {
	suspects, answered := 0, 0
	for i, b := range t.branches {
		if t.suspect(i) {
			suspects++
		} else if b.probed && b.missed == 0 {
			answered++
		}
	}
	if t.congested = max(0, t.congested-1); suspects > max(2, answered/16) {
		t.congested = congestionRounds
	}
	if t.congested > 0 {
		return missedWhenCongested
	}
	return missedProbes
}

// bypassSilent bypasses the first silent node of each path, and gives those below it time to answer on their new paths.
func (t *Tree) bypassSilent() {
	moved, patience := make([]bool, len(t.branches)), t.patience()
	for i := range t.branches {
		switch b, above := &t.branches[i], parent(i); {
		case b.bypassed:
		case above >= 0 && moved[above]:
			moved[i], b.missed, b.brokenAt, b.doubted = true, 0, 0, true // the probe shows it the new path
		case t.suspect(i) && b.missed >= patience:
			moved[i], b.bypassed = true, true
		}
	}
}
