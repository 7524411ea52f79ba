package consensus

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// The replicas' states are compared while they run. Now and then the leader puts a
// checkpoint into the log, asks every server what its state was there, and has those stop
// that differ from most of the voters: itself too. docs/decisions/0006-state-digest.md
// says why.

const (
	compareEvery   = time.Second           // between looks whether a checkpoint is due
	checkpointTime = 10 * time.Second      // after which any change is worth one
	checkpointSize = 1024                  // entries that are worth one at once
	compareTime    = 2 * time.Second       // for all answers
	compareRetry   = 50 * time.Millisecond // to a server that has not applied the checkpoint yet
)

// comparison is what a leader does to find replicas that differ.
type comparison struct {
	member *Member
	since  time.Time // of the last look at the replicas, or of this leadership; only run
	open   bool      // the last comparison lacks an answer or found a difference; only run
	logged string    // the last disagreement without a majority; only run
}

// run compares the replicas again and again until ctx is done.
func (c *comparison) run(ctx context.Context) {
	c.since = time.Now()
	for ctx.Err() == nil {
		retry.Sleep(ctx, compareEvery)
		if _, err := c.member.server.Leading(); err != nil {
			c.since, c.open = time.Now(), false
			continue
		}
		if index := c.due(); index != 0 {
			c.since = time.Now()
			c.compare(ctx, index)
		}
	}
}

// due returns a new checkpoint to ask the replicas about if the state has changed or the last
// comparison is still open, else 0.
func (c *comparison) due() uint64 {
	m := c.member
	if len(m.committed.Get().Servers) < 2 {
		return 0
	}
	changes, waited := m.checkpoints.Changes(), time.Since(c.since) >= checkpointTime
	switch {
	case changes >= checkpointSize, waited && (changes > 0 || c.open):
		index, err := m.proposer.Commit(&wire.Entry{}) // after an error, the next call tries again
		if err == nil {
			m.checkpoints.Compared(changes)
		}
		return index
	}
	return 0
}

// compare acts on what the servers say of their states at a checkpoint.
func (c *comparison) compare(ctx context.Context, index uint64) {
	m := c.member
	c.open = false
	own, found := m.checkpoints.At(index)
	if !found { // a snapshot was restored meanwhile
		return
	}
	now := m.committed.Get()
	said := c.ask(ctx, now, index)
	said[m.ServerID()] = own
	v := weigh(now.Voters(), said)
	m.dissenters.Store(int64(len(v.dissenters)))
	c.open = len(said) < len(now.Servers) || len(v.dissenters) > 0
	if len(v.holders) == 0 {
		c.complain(v)
		return
	}
	c.logged = ""
	m.agreed.Store(index)
	for _, id := range v.dissenters {
		if s, found := now.Find(id); found && id != m.ServerID() {
			m.logger.Warn("state divergence: a controller differs from the majority and is told to stop", "server", id, "index", index)
			_, _ = m.ask(s, transport.PurposeCompare, c.question(s, v.agreed, v.holders)) // if lost, it is told again
		}
	}
	m.heed(v.agreed, v.holders)
}

// complain logs, once, that voters differ and nobody can tell who is right.
func (c *comparison) complain(v verdict) {
	if said := v.String(); len(v.dissenters) > 0 && said != c.logged {
		c.logged = said
		c.member.logger.Error("state divergence: the replicas differ and no majority of the voters agrees", "index", v.agreed.Index, "states", said)
	}
}

// ask returns the checkpoints of the other servers at an index, of those that answer in
// time.
func (c *comparison) ask(ctx context.Context, now raftstate.Configuration, index uint64) map[string]identity.Checkpoint {
	ctx, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	var mu sync.Mutex
	said := make(map[string]identity.Checkpoint)
	var wg sync.WaitGroup
	for _, s := range now.Servers {
		if string(s.ID) == c.member.ServerID() {
			continue
		}
		wg.Go(func() {
			if answered, ok := c.askOne(ctx, s, index); ok {
				mu.Lock()
				defer mu.Unlock()
				said[string(s.ID)] = answered
			}
		})
	}
	wg.Wait()
	return said
}

// askOne asks until the server has applied the checkpoint.
func (c *comparison) askOne(ctx context.Context, s raft.Server, index uint64) (identity.Checkpoint, bool) {
	for ctx.Err() == nil {
		a, err := c.member.ask(s, transport.PurposeCompare, c.question(s, identity.Checkpoint{Index: index}, nil))
		if err != nil {
			return identity.Checkpoint{}, false
		}
		if a.ServerID == string(s.ID) && a.Checkpoint != nil && a.Checkpoint.Index == index {
			return *a.Checkpoint, true
		}
		retry.Sleep(ctx, compareRetry)
	}
	return identity.Checkpoint{}, false
}

func (c *comparison) question(s raft.Server, about identity.Checkpoint, holders []string) transport.Hello {
	h := c.member.client.Hello(raftstate.AddressOf(s))
	h.TargetID, h.Checkpoint, h.Holders = string(s.ID), &about, holders
	return h
}

// ask does a handshake with a server, wherever it is.
func (m *Member) ask(s raft.Server, p transport.Purpose, h transport.Hello) (transport.Reply, error) {
	if m.cfg.inject.ask != nil {
		return m.cfg.inject.ask(raftstate.AddressOf(s), p, h)
	}
	address := m.stream.Peers.AltAddress(string(s.ID))
	if address == "" {
		address = raftstate.AddressOf(s)
	}
	return m.stream.Call(address, p, h)
}

// answerComparison takes the leader's question what the state was at a checkpoint, or its
// word what it was on most voters.
func (m *Member) answerComparison(h transport.Hello) error {
	id := m.server.Identity.Get()
	if h.Cluster != id.Cluster || h.TargetID != id.ServerID() || h.Checkpoint == nil {
		return fmt.Errorf("this is controller %s of cluster %q", id.ServerID(), id.Cluster)
	}
	if h.Checkpoint.Sum == "" {
		return nil
	}
	voters := m.committed.Get().Voters()
	agreeing := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return !slices.Contains(h.Holders, id) })
	if len(agreeing) <= len(voters)/2 {
		return fmt.Errorf("%s are not a majority of the voters", strings.Join(h.Holders, ", "))
	}
	m.heed(*h.Checkpoint, h.Holders)
	return nil
}

// verdict is what the servers' checkpoints at one index come to.
type verdict struct {
	agreed     identity.Checkpoint // what most voters hold; only its index if no majority holds the same
	holders    []string            // the servers that hold it
	dissenters []string            // those that hold something else; without a majority, all voters that differ
	states     map[string]identity.Checkpoint
}

// weigh finds what a majority of the voters holds. Servers that said nothing, or in
// another format, count for neither side.
func weigh(voters []string, said map[string]identity.Checkpoint) verdict {
	v := verdict{states: said}
	votes := make(map[identity.Checkpoint]int)
	for _, id := range voters {
		if held, spoke := said[id]; spoke {
			v.agreed.Index = held.Index
			votes[held]++
			if votes[held] > len(voters)/2 {
				v.agreed = held
			}
		}
	}
	for id, held := range said {
		switch {
		case v.agreed.Sum == "":
			if slices.ContainsFunc(voters, func(other string) bool { return held.Differs(said[other]) }) {
				v.dissenters = append(v.dissenters, id)
			}
		case held == v.agreed:
			v.holders = append(v.holders, id)
		case held.Differs(v.agreed):
			v.dissenters = append(v.dissenters, id)
		}
	}
	slices.Sort(v.holders)
	slices.Sort(v.dissenters)
	return v
}

// String lists who holds what.
func (v verdict) String() string {
	var list []string
	for id, held := range v.states {
		list = append(list, identity.NameOf(id)+" "+held.ShortSum())
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}
