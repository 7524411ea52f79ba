package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func TestPathsStayWithinTheJob(t *testing.T) {
	t.Parallel()
	j := &linkedJob{peers: map[string]*wire.StepPeer{"lost": {}}}
	for _, name := range []string{"a", "b", "self", "z"} {
		j.peers[name] = &wire.StepPeer{Address: name + ":1"}
	}
	for name, tc := range map[string]struct {
		hops     []string // from the caller's node to the host's
		from     string
		toCaller bool
		want     bool
	}{
		"from outside":          {hops: []string{"", "self", "z"}, want: true},
		"second forwarder":      {hops: []string{"a", "b", "self", "z"}, from: "b", want: true},
		"answer":                {hops: []string{"", "b", "self", "z"}, from: "z", toCaller: true, want: true},
		"from another link":     {hops: []string{"a", "b", "self", "z"}, from: "a"},
		"outsider names a node": {hops: []string{"a", "self", "z"}},
		"without this node":     {hops: []string{"a", "b", "z"}, from: "a"},
		"loop":                  {hops: []string{"a", "self", "b", "self", "z"}, from: "a"},
		"to another job's node": {hops: []string{"a", "self", "other"}, from: "a"},
		"from a lost node":      {hops: []string{"a", "self", "b", "lost"}, from: "b", toCaller: true},
		"through the outside":   {hops: []string{"a", "self", "", "z"}, from: "a"},
	} {
		last := len(tc.hops) - 1
		m := &wire.StepMessage{
			CallerNode: tc.hops[0], Node: tc.hops[last], ToCaller: tc.toCaller, Path: &wire.StepPath{Via: tc.hops[1:last]},
		}
		if got := j.validPath(m, tc.from, "self"); got != tc.want {
			t.Errorf("%s: valid is %v", name, got)
		}
	}
}

func TestForwarderTellsTheHostOfAMissingCaller(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	fromHost, toHost := n.connect(t.Context(), n.n2)
	path := &wire.StepPath{Via: []string{"n1"}}
	answer := func() { fromHost(&wire.StepMessage{Node: "n2", Caller: "c", ToCaller: true, Number: 7, Path: path}) }
	answer()
	if m := <-toHost; !m.GetPath().GetBroken() {
		t.Fatalf("before the caller has connected, n2 got %v", m)
	}
	fromCaller, toCaller := n.connect(t.Context(), n.caller)
	fromCaller(&wire.StepMessage{Job: 8, Node: "n2", Caller: "c", Number: 1, Path: path})
	if m := <-toHost; m.GetNumber() != 1 || m.GetJob() != 7 || !slices.Equal(m.GetPath().GetVia(), path.GetVia()) {
		t.Errorf("n2 got %v", m)
	}
	answer()
	if m := <-toCaller; m.GetNumber() != 7 || m.GetNode() != "n2" {
		t.Errorf("the caller got %v", m)
	}
	if left := n.up.Take(); len(left) != 0 {
		t.Errorf("the leader got %v", left[0].Header)
	}
}

func TestProbesKeepOnlyAValidGrant(t *testing.T) {
	t.Parallel()
	var o outsideCallers
	now := time.Now()
	o.grant([]byte("kept"), now)
	o.grant([]byte("expired"), now.Add(-grantLifetime))
	for _, key := range []string{"kept", "expired", "unknown"} {
		o.prolong([]byte(key), now.Add(grantLifetime/2))
	}
	if keys := o.usedKeys(now.Add(grantLifetime)); len(keys) != 1 || string(keys[0]) != "kept" {
		t.Errorf("admitted: %q", keys)
	}
}
