package agent

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// In a wide job only the first node has all peers. The others ask it for each link to a node that they were not told
// of, so that no step needs a controller.

// lookupWait is how long a dial waits for the first node's answer. The relay is used from then on.
const lookupWait = 4 * time.Second

// unlisted stands for a node that has direct links, at an endpoint that must be looked up.
var unlisted = &wire.StepPeer{Address: "unlisted", Forwards: true}

// endpoint returns the peer to dial, or nil if that is unknown.
func (r *relay) endpoint(ctx context.Context, j *linkedJob, node string) *wire.StepPeer {
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	for asked := false; ; asked = true {
		r.mu.Lock()
		peer, changed := cmp.Or(j.found[node], j.peer(node)), r.jobsChanged
		if peer == unlisted && !asked {
			r.lookUp(j, &wire.StepPeer{Node: node})
		}
		r.mu.Unlock()
		if peer != unlisted {
			return peer
		}
		if !chans.Await(ctx, changed) {
			return nil
		}
	}
}

// lookUp asks for a peer by its name or key, and reports whether the job has unlisted ones. It requires mu.
func (r *relay) lookUp(j *linkedJob, wanted *wire.StepPeer) bool {
	if j == nil || j.news.GetNodes() == "" || len(j.news.GetPeers()) == 0 {
		return false
	}
	r.routeTo(j, j.news.GetPeers()[0].GetNode()).Notify(&wire.StepMessage{Lookup: wanted})
	return true
}

// takeLookup answers another node's lookup, or takes the first node's answer. What the leader has listed stands.
func (r *relay) takeLookup(j *linkedJob, from string, m *wire.StepMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	peer := m.GetLookup()
	switch known := cmp.Or(j.peer(peer.GetNode()), j.peerWithKey(peer.GetKey())); {
	case from == "" || known == nil:
	case !m.GetToCaller() && known.GetKey() != nil:
		r.routeTo(j, from).Notify(&wire.StepMessage{Lookup: known, ToCaller: true})
	case m.GetToCaller() && known == unlisted && from == j.news.GetPeers()[0].GetNode():
		j.found[peer.GetNode()] = peer
		r.notifyJobs()
	}
}

func (j *linkedJob) peerWithKey(key []byte) *wire.StepPeer {
	for _, peer := range slices.AppendSeq(slices.Clip(j.news.GetPeers()), maps.Values(j.found)) {
		if len(key) > 0 && bytes.Equal(peer.GetKey(), key) {
			return peer
		}
	}
	return nil
}
