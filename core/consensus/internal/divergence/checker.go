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
	compareEvery   = time.Second           // between checks whether a checkpoint is due
	checkpointTime = 10 * time.Second      // after which any change calls for one
	checkpointSize = 1024                  // entries that call for one at once
	compareTime    = 2 * time.Second       // for all answers
	compareRetry   = 50 * time.Millisecond // to a server that has not applied the checkpoint yet
)

// Checker compares the replicas while this member leads, and answers the leader otherwise.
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

	since  time.Time // of the last comparison, or of this leadership; only Run
	open   bool      // the last comparison lacks an answer or found a difference; only Run
	logged string    // the last disagreement without a majority; only Run
}

// Run compares the replicas until ctx is done.
func (c *Checker) Run(ctx context.Context) {
	c.since = time.Now()
	for ctx.Err() == nil {
		retry.Tick(ctx, compareEvery)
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

// due commits a checkpoint and returns its index if the state has changed or a comparison is open, and otherwise 0.
func (c *Checker) due() uint64 {
	if len(c.Committed.Get().Servers) < 2 {
		return 0
	}
	changes, waited := c.Checkpoints.Changes(), time.Since(c.since) >= checkpointTime
	if changes >= checkpointSize || waited && (changes > 0 || c.open) {
		index, err := c.Commit(&wire.Entry{}) // after an error, the next call tries again
		if err == nil {
			c.Checkpoints.Compared(changes)
		}
		return index
	}
	return 0
}

// compare collects the digests at a checkpoint and stops the servers that differ from the majority.
func (c *Checker) compare(ctx context.Context, index uint64) {
	c.open = false
	own, found := c.Checkpoints.At(index)
	if !found { // a snapshot was restored meanwhile
		return
	}
	conf := c.Committed.Get()
	digests := c.collect(ctx, conf, index)
	digests[c.Server.ID] = own
	v := tally(conf.Voters(), digests)
	c.Dissenters.Store(int64(len(v.dissenters)))
	c.open = len(digests) < len(conf.Servers) || len(v.dissenters) > 0
	if len(v.holders) == 0 {
		c.logNoMajority(v)
		return
	}
	c.logged = ""
	c.Agreed.Store(index)
	for _, id := range v.dissenters {
		if s, found := conf.Find(id); found && id != c.Server.ID {
			c.Logger.Warn("state divergence: a controller differs from the majority and is told to stop", "server", id, "index", index)
			_, _ = c.call(s, c.hello(s, v.agreed, v.holders)) // the next comparison repeats it
		}
	}
	c.enforce(v.agreed, v.holders)
}

// logNoMajority logs, once, that the voters differ and no majority agrees.
func (c *Checker) logNoMajority(v verdict) {
	if digests := v.String(); len(v.dissenters) > 0 && digests != c.logged {
		c.logged = digests
		c.Logger.Error("state divergence: the replicas differ and no majority of the voters agrees", "index", v.agreed.Index, "states", digests)
	}
}

// collect returns the checkpoints of the other servers that answer in time.
func (c *Checker) collect(ctx context.Context, conf raftstate.Configuration, index uint64) map[string]identity.Checkpoint {
	ctx, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	var mu sync.Mutex
	digests := make(map[string]identity.Checkpoint)
	var wg sync.WaitGroup
	for _, s := range conf.Servers {
		if string(s.ID) == c.Server.ID {
			continue
		}
		wg.Go(func() {
			if answered, ok := c.fetch(ctx, s, index); ok {
				mu.Lock()
				defer mu.Unlock()
				digests[string(s.ID)] = answered
			}
		})
	}
	wg.Wait()
	return digests
}

// fetch polls a server until it has applied the checkpoint.
func (c *Checker) fetch(ctx context.Context, s raft.Server, index uint64) (identity.Checkpoint, bool) {
	for ctx.Err() == nil {
		a, err := c.call(s, c.hello(s, identity.Checkpoint{Index: index}, nil))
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

func (c *Checker) hello(s raft.Server, about identity.Checkpoint, holders []string) transport.Hello {
	h := c.Client.Hello(raftstate.AddressOf(s))
	h.TargetID, h.Checkpoint, h.Holders = string(s.ID), &about, holders
	return h
}

// call sends a handshake to a server, at its alternate address if it has one.
func (c *Checker) call(s raft.Server, h transport.Hello) (transport.Reply, error) {
	var address string
	if c.Client.Stream != nil {
		address = c.Client.Stream.Peers.AltAddress(string(s.ID))
	}
	return c.Call(cmp.Or(address, raftstate.AddressOf(s)), transport.PurposeCompare, h)
}

// Handle validates the leader's request for a digest, or enforces the majority's digest if the handshake has one.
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
	c.enforce(*h.Checkpoint, h.Holders)
	return nil
}

// verdict is the result of a comparison.
type verdict struct {
	agreed     identity.Checkpoint // the majority's checkpoint; without a majority, only its index
	holders    []string            // the servers that hold it
	dissenters []string            // the others; without a majority, all voters that differ
	states     map[string]identity.Checkpoint
}

// tally finds the majority's digest. Servers with no digest, or with another format, count for neither side.
func tally(voters []string, digests map[string]identity.Checkpoint) verdict {
	v := verdict{states: digests}
	votes := make(map[identity.Checkpoint]int)
	for _, id := range voters {
		if held, ok := digests[id]; ok {
			v.agreed.Index = held.Index
			votes[held]++
			if votes[held] > len(voters)/2 {
				v.agreed = held
			}
		}
	}
	for id, held := range digests {
		switch {
		case v.agreed.Sum == "":
			if slices.ContainsFunc(voters, func(other string) bool { return held.Differs(digests[other]) }) {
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

// String lists each server's digest.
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

// CheckQuarantine refuses a quarantined store.
func CheckQuarantine(store local.IdentityStore, dir string) error {
	id, err := store.Identity()
	if q := id.Quarantine; err == nil && q != nil {
		return fmt.Errorf("%s: %w since %s: %s; %s", dir, ErrQuarantined, q.At.UTC().Format(time.RFC3339), q, remedy)
	}
	return err
}

const remedy = "nothing was deleted; move the data directory away and restart this controller, which rejoins with an empty store"

// quarantineTime limits how long writing the quarantine marker may delay the failure.
const quarantineTime = 500 * time.Millisecond

// enforce fails the member if its state differs from the majority's. The store is quarantined, and kept for diagnosis.
func (c *Checker) enforce(agreed identity.Checkpoint, holders []string) {
	own, found := c.Checkpoints.At(agreed.Index)
	if !found || !own.Differs(agreed) {
		return
	}
	q := identity.Quarantine{Local: own, Majority: agreed, Holders: holders, At: c.Now()}
	cause := fmt.Errorf("%s; the store in %s is quarantined and will not start again: %s", q, c.DataDir, remedy)
	if err := c.quarantine(q); err != nil {
		cause = fmt.Errorf("%s; the store in %s could not be quarantined, do not start it again: %w", q, c.DataDir, err)
	}
	c.Server.Failure.Fail(failstop.DeathDiverged, cause, time.Now())
}

// quarantine writes the marker before the failure ends the process.
func (c *Checker) quarantine(q identity.Quarantine) error {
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
