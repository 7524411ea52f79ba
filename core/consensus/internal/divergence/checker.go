// Package divergence detects replicas whose states differ. The leader periodically commits a checkpoint entry, asks
// every server for its state digest there, and tells those that differ from a majority of the voters to stop, itself
// included. Such a server quarantines its store and fails. See docs/decisions/0006-state-digest.md.
package divergence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	compareEvery   = time.Second           // between looks whether a checkpoint is due
	checkpointTime = 10 * time.Second      // after which any change is worth one
	checkpointSize = 1024                  // entries that are worth one at once
	compareTime    = 2 * time.Second       // for all answers
	compareRetry   = 50 * time.Millisecond // to a server that has not applied the checkpoint yet
)

// Checker is what a leader does to find replicas that differ.
type Checker struct {
	Server      *local.Server
	Client      *local.Client
	Committed   *raftstate.Committed
	Checkpoints *fsm.Checkpoints
	Logger      hclog.Logger
	DataDir     string
	Now         func() time.Time
	Commit      func(*wire.Entry) (index uint64, err error)
	Call        func(address string, p transport.Purpose, h transport.Hello) (transport.Reply, error)

	// The results of the last comparison that this member led.
	Agreed     atomic.Uint64 // the index of the last checkpoint that a majority shared
	Dissenters atomic.Int64  // the servers with another state

	since  time.Time // of the last look at the replicas, or of this leadership; only run
	open   bool      // the last comparison lacks an answer or found a difference; only run
	logged string    // the last disagreement without a majority; only run
}

// Run compares the replicas again and again until ctx is done.
func (c *Checker) Run(ctx context.Context) {
	c.since = time.Now()
	for ctx.Err() == nil {
		retry.Sleep(ctx, compareEvery)
		if _, err := c.Server.Leading(); err != nil {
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
func (c *Checker) due() uint64 {
	if len(c.Committed.Get().Servers) < 2 {
		return 0
	}
	changes, waited := c.Checkpoints.Changes(), time.Since(c.since) >= checkpointTime
	switch {
	case changes >= checkpointSize, waited && (changes > 0 || c.open):
		index, err := c.Commit(&wire.Entry{}) // after an error, the next call tries again
		if err == nil {
			c.Checkpoints.Compared(changes)
		}
		return index
	}
	return 0
}

// compare acts on what the servers say of their states at a checkpoint.
func (c *Checker) compare(ctx context.Context, index uint64) {
	c.open = false
	own, found := c.Checkpoints.At(index)
	if !found { // a snapshot was restored meanwhile
		return
	}
	now := c.Committed.Get()
	said := c.ask(ctx, now, index)
	said[c.Server.ID] = own
	v := weigh(now.Voters(), said)
	c.Dissenters.Store(int64(len(v.dissenters)))
	c.open = len(said) < len(now.Servers) || len(v.dissenters) > 0
	if len(v.holders) == 0 {
		c.complain(v)
		return
	}
	c.logged = ""
	c.Agreed.Store(index)
	for _, id := range v.dissenters {
		if s, found := now.Find(id); found && id != c.Server.ID {
			c.Logger.Warn("state divergence: a controller differs from the majority and is told to stop", "server", id, "index", index)
			_, _ = c.call(s, c.question(s, v.agreed, v.holders)) // if lost, it is told again
		}
	}
	c.heed(v.agreed, v.holders)
}

// complain logs, once, that voters differ and nobody can tell who is right.
func (c *Checker) complain(v verdict) {
	if said := v.String(); len(v.dissenters) > 0 && said != c.logged {
		c.logged = said
		c.Logger.Error("state divergence: the replicas differ and no majority of the voters agrees", "index", v.agreed.Index, "states", said)
	}
}

// ask returns the checkpoints of the other servers at an index, of those that answer in
// time.
func (c *Checker) ask(ctx context.Context, now raftstate.Configuration, index uint64) map[string]identity.Checkpoint {
	ctx, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	var mu sync.Mutex
	said := make(map[string]identity.Checkpoint)
	var wg sync.WaitGroup
	for _, s := range now.Servers {
		if string(s.ID) == c.Server.ID {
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
func (c *Checker) askOne(ctx context.Context, s raft.Server, index uint64) (identity.Checkpoint, bool) {
	for ctx.Err() == nil {
		a, err := c.call(s, c.question(s, identity.Checkpoint{Index: index}, nil))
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

func (c *Checker) question(s raft.Server, about identity.Checkpoint, holders []string) transport.Hello {
	h := c.Client.Hello(raftstate.AddressOf(s))
	h.TargetID, h.Checkpoint, h.Holders = string(s.ID), &about, holders
	return h
}

// call does a handshake with a server, wherever it is.
func (c *Checker) call(s raft.Server, h transport.Hello) (transport.Reply, error) {
	var address string
	if c.Client.Stream != nil {
		address = c.Client.Stream.Peers.AltAddress(string(s.ID))
	}
	return c.Call(cmp.Or(address, raftstate.AddressOf(s)), transport.PurposeCompare, h)
}

// Handle takes the leader's question what the state was at a checkpoint, or its
// word what it was on most voters.
func (c *Checker) Handle(h transport.Hello) error {
	id := c.Server.Identity.Get()
	if h.Cluster != id.Cluster || h.TargetID != id.ServerID() || h.Checkpoint == nil {
		return fmt.Errorf("this is controller %s of cluster %q", id.ServerID(), id.Cluster)
	}
	if h.Checkpoint.Sum == "" {
		return nil
	}
	voters := c.Committed.Get().Voters()
	agreeing := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return !slices.Contains(h.Holders, id) })
	if len(agreeing) <= len(voters)/2 {
		return fmt.Errorf("%s are not a majority of the voters", strings.Join(h.Holders, ", "))
	}
	c.heed(*h.Checkpoint, h.Holders)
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

// ErrQuarantined is wrapped by the error of CheckQuarantine.
var ErrQuarantined = errors.New("this store is quarantined")

// CheckQuarantine keeps a store that was set aside from taking part again.
func CheckQuarantine(store local.IdentityStore, dir string) error {
	id, err := store.Identity()
	if q := id.Quarantine; err == nil && q != nil {
		return fmt.Errorf("%s: %w since %s: %s; %s", dir, ErrQuarantined, q.At.UTC().Format(time.RFC3339), q, advice)
	}
	return err
}

// advice is what an operator can do.
const advice = "nothing was deleted; move the data directory away and restart this controller, which rejoins with an empty store"

// quarantineTime is what writing the mark may take before the death is announced without it.
const quarantineTime = 500 * time.Millisecond

// heed takes what most voters hold. If this replica holds something else its store is set
// aside, and the member dies: what it would answer is wrong, and how it came to be is to
// be found in that store.
func (c *Checker) heed(agreed identity.Checkpoint, holders []string) {
	mine, found := c.Checkpoints.At(agreed.Index)
	if !found || !mine.Differs(agreed) {
		return
	}
	q := identity.Quarantine{Local: mine, Majority: agreed, Holders: holders, At: c.Now()}
	cause := fmt.Errorf("%s; the store in %s is quarantined and will not start again: %s", q, c.DataDir, advice)
	if err := c.setAside(q); err != nil {
		cause = fmt.Errorf("%s; the store in %s could not be quarantined, do not start it again: %w", q, c.DataDir, err)
	}
	c.Server.Failure.Fail(failstop.DeathDiverged, cause, time.Now())
}

// setAside writes the mark, before the death ends the process.
func (c *Checker) setAside(q identity.Quarantine) error {
	done := make(chan error, 1)
	go func() { // outlives the call only on a disk that hangs
		c.Server.Identity.Lock()
		defer c.Server.Identity.Unlock()
		id := c.Server.Identity.Get()
		id.Quarantine = &q
		done <- c.Server.Identity.Save(id)
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(quarantineTime):
		return fmt.Errorf("writing the quarantine marker timed out after %s", quarantineTime)
	}
}
