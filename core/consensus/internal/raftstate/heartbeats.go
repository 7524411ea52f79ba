package raftstate

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// Heartbeats holds back the heartbeats to a server for as long as it accepts replication requests, which prove the
// same. An idle leader would otherwise send as many of each. The zero value holds none.
type Heartbeats struct {
	Silence time.Duration // after a replication request, until a heartbeat is sent

	mu      sync.Mutex
	held    map[string]*time.Timer // guarded by mu; by server ID
	hurried bool                   // guarded by mu
}

// Hold returns when a heartbeat to a server is needed. replicated is that of its Contact.
func (h *Heartbeats) Hold(id string, replicated time.Time) {
	timer := time.NewTimer(h.Silence - time.Since(replicated))
	h.mu.Lock()
	hurried := h.hurried
	lazymap.Set(&h.held, id, timer)
	h.mu.Unlock()
	if !hurried {
		<-timer.C
	}
}

// Postpone notes that a server has accepted a replication request that was sent at a time.
func (h *Heartbeats) Postpone(id string, sent time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if timer := h.held[id]; timer != nil && !h.hurried {
		timer.Reset(h.Silence - time.Since(sent))
	}
}

// Hurry says whether a read waits for heartbeats. Meanwhile none is held.
func (h *Heartbeats) Hurry(hurried bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hurried = hurried
	for _, timer := range h.held {
		timer.Reset(0)
	}
	clear(h.held)
}
