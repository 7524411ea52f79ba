package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contact is what a leader knows of another server from its answers to Raft.
type contact struct {
	At    time.Time // of the last answer
	Asked time.Time // when the newest question was sent that it has answered
	Since time.Time // since when no answer was late
	Match uint64    // the last entry that it is known to have on disk
	term  uint64    // of the leader that Match was told to

	Reached        time.Time // of the last reply of any kind, including a refusal with a higher term
	Sending        int       // replication requests in flight, heartbeats excluded
	Sent           time.Time // when the last one ended
	Replicated     time.Time // when the newest one that it accepted was sent
	TransferFailed time.Time // when a leadership transfer to it last failed
}

// contacts keeps the contact with every server. The transport feeds it: every answer
// passes there.
type contacts struct {
	now func() time.Time
	gap time.Duration // silence that ends an unbroken contact

	replicationGap time.Duration // see isReplicating

	mu sync.Mutex
	of map[string]contact // guarded by mu; by server ID
}

func newContacts(now func() time.Time, t Timing) *contacts {
	return &contacts{now: now, gap: 2 * t.Election, replicationGap: t.commitTimeout(), of: make(map[string]contact)}
}

// answered notes an answer to what the leader of term has sent at asked. match is 0 if it says nothing of the log.
func (c *contacts) answered(id string, asked time.Time, term, match uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, now := c.of[id], c.now()
	if now.Sub(known.At) > c.gap {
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

// update changes the contact with a server.
func (c *contacts) update(id string, change func(*contact)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.of[id]
	change(&known)
	c.of[id] = known
}

// get returns the contact with a server, the zero value for none.
func (c *contacts) get(id string) contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[id]
}

// isAnswering reports whether the server answered lately.
func (c *contacts) isAnswering(id string) bool {
	return c.now().Sub(c.get(id).At) <= c.gap
}

// keep forgets every server but those in the roster.
func (c *contacts) keep(r roster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.of {
		if _, found := r.find(id); !found {
			delete(c.of, id)
		}
	}
}

// matched returns the last entry that an answer proves to be on the server's disk.
func matched(request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) uint64 {
	if !response.Success {
		return 0
	}
	if n := len(request.Entries); n > 0 {
		return request.Entries[n-1].Index
	}
	return request.PrevLogEntry // 0 in a heartbeat
}
