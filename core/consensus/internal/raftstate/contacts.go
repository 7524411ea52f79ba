package raftstate

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// Contact is a leader's record of another server's replies.
type Contact struct {
	At    time.Time // of the last answer
	Asked time.Time // when the newest answered request was sent
	Since time.Time // since when no answer was late
	Match uint64    // the last entry that it is known to have on disk
	term  uint64    // in which Match was reported

	Reached        time.Time // of the last reply of any kind, including a refusal with a higher term
	Sending        int       // replication requests in flight, heartbeats excluded
	Sent           time.Time // when the last one ended
	Replicated     time.Time // when the newest one that it accepted was sent
	TransferFailed time.Time // when a leadership transfer to it last failed
}

// Contacts holds the Contact of every server.
type Contacts struct {
	Gap            time.Duration // silence that ends an unbroken contact
	ReplicationGap time.Duration // see IsReplicating
	StableAfter    time.Duration // see IsStable
	Heartbeats     Heartbeats

	mu sync.Mutex
	of map[string]Contact // guarded by mu; by server ID
}

// NewContacts returns an empty table.
func NewContacts(gap, replicationGap, stableAfter time.Duration) *Contacts {
	return &Contacts{Gap: gap, ReplicationGap: replicationGap, StableAfter: stableAfter, of: make(map[string]Contact)}
}

// Answered records a reply to a request that was sent at asked. match is 0 if the reply says nothing about the log.
func (c *Contacts) Answered(id string, asked time.Time, term, match uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, now := c.of[id], time.Now()
	if now.Sub(known.At) > c.Gap {
		known.Since = now
	}
	if term > known.term {
		known.term, known.Match = term, 0
	}
	known.At, known.Match = now, max(known.Match, match)
	if asked.After(known.Asked) {
		known.Asked = asked
	}
	c.of[id] = known
}

// Update changes the contact with a server.
func (c *Contacts) Update(id string, change func(*Contact)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.of[id]
	change(&known)
	c.of[id] = known
}

// Get returns the contact with a server, the zero value for none.
func (c *Contacts) Get(id string) Contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[id]
}

// IsAnswering reports whether the server has replied within Gap.
func (c *Contacts) IsAnswering(id string) bool {
	now := time.Now()
	return now.Sub(c.Get(id).At) <= c.Gap
}

// Keep discards the contacts of the servers that are not in the configuration.
func (c *Contacts) Keep(r Configuration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.of, func(id string, _ Contact) bool {
		_, found := r.Find(id)
		return !found
	})
}

// Replicating records the start of a replication request to a server. The returned function records its end,
// and whether the server accepted log entries.
func (c *Contacts) Replicating(id string) (end func(accepted bool)) {
	began := time.Now()
	c.Update(id, func(known *Contact) { known.Sending++ })
	return func(accepted bool) {
		c.Update(id, func(known *Contact) {
			known.Sending, known.Sent = max(0, known.Sending-1), time.Now()
			if accepted {
				known.Replicated = began
				c.Heartbeats.Postpone(id, began)
			}
		})
	}
}

// IsReplicating reports whether the server accepted a replication request recently. A leader sends one several
// times a second, with or without entries.
func (c *Contacts) IsReplicating(id string) bool {
	now := time.Now()
	return now.Sub(c.Get(id).Replicated) <= c.ReplicationGap
}

// IsHeartbeat tells raft's heartbeats from its replication requests. They come from separate goroutines, so a
// server can answer every heartbeat and still receive no entries.
func IsHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}

// IsStable reports whether the server has replied without a gap for StableAfter.
func (c *Contacts) IsStable(id string) bool {
	return c.IsAnswering(id) && time.Since(c.Get(id).Since) >= c.StableAfter
}

// MaxLag is how many entries a server may lack to become a voter or the leader.
const MaxLag = 250

// Lag returns how many entries of the log a server lacks, as far as the leader knows.
func (c *Contacts) Lag(r *raft.Raft, id string) uint64 {
	last := r.LastIndex()
	return last - min(last, c.Get(id).Match)
}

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
