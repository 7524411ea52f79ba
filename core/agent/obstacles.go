package agent

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	userRetry       = 10 * time.Second // between two lookups of a missing user
	missingUserLife = 24 * time.Hour   // after which the next job tries the node again
	spoolHangsAfter = 10 * time.Second
	spoolPatience   = 2 * time.Second // of the session with the leader
	shutdownLife    = 2 * time.Minute // after which a machine that is still up takes jobs again
)

// obstacles is what keeps jobs from starting on this node. Each heartbeat repeats it until it has passed, and the leader
// sends those jobs elsewhere meanwhile.
type obstacles struct {
	logger   hclog.Logger
	findUser func(uid uint32) error

	memoryUnlimited bool // set before the agent runs

	hungCalls atomic.Int32  // on the spool
	lateCalls atomic.Int32  // that awaitSpool has left behind
	answered  chan struct{} // holds a token while an answer waits for a heartbeat

	mu      sync.Mutex
	missing map[uint32]missingUser // guarded by mu; by UID
	found   []*wire.JobUser        // guarded by mu; for the next heartbeat

	shutdownAt time.Time // guarded by mu; when it was last announced
}

type missingUser struct {
	name  string
	since time.Time
}

func newObstacles(logger hclog.Logger) *obstacles {
	return &obstacles{
		logger: logger, findUser: findUserAndGroups, missing: map[uint32]missingUser{}, answered: make(chan struct{}, 1),
	}
}

// findUserAndGroups makes the lookups that a launch needs.
func findUserAndGroups(uid uint32) error {
	if err := nameservice.System().Confirm(uid); err != nil {
		return err
	}
	_, err := nameservice.System().GroupIDs(uid)
	return err
}

// noteMissing records that a lookup has failed.
func (o *obstacles) noteMissing(uid uint32, name, cause string) {
	o.mu.Lock()
	_, known := o.missing[uid]
	isNew := !known && len(o.missing) < avoid.MaxUsers
	if isNew {
		o.missing[uid] = missingUser{name: name, since: time.Now()}
	}
	o.mu.Unlock()
	if isNew {
		o.logger.Warn("user not found, repeating the lookup", "user", name, "error", cause)
	}
}

// answer looks a user up for the leader.
func (o *obstacles) answer(user *wire.JobUser) {
	defer raise(o.answered)
	if err := o.findUser(user.GetUid()); err != nil {
		o.noteMissing(user.GetUid(), user.GetName(), err.Error())
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.found = append(o.found, user)
}

// retryUsers looks the missing users up again, until ctx is done.
func (o *obstacles) retryUsers(ctx context.Context) {
	for retry.Sleep(ctx, userRetry) {
		for uid, user := range o.missingUsers() {
			if ctx.Err() != nil {
				return
			}
			found := o.findUser(uid) == nil
			if found {
				o.logger.Info("user found again", "user", user.name)
			}
			if found || time.Since(user.since) >= missingUserLife {
				o.forget(uid)
			}
		}
	}
}

func (o *obstacles) missingUsers() map[uint32]missingUser {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.missing)
}

func (o *obstacles) forget(uid uint32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.missing, uid)
}

// useSpool returns the result of a call on the spool. While that is overdue, the spool counts as hanging.
func (o *obstacles) useSpool(call func() error) error {
	overdue := time.AfterFunc(spoolHangsAfter, func() {
		if o.hungCalls.Add(1) == 1 {
			o.logger.Error("the spool directory hangs, no job can start", "duration", spoolHangsAfter)
		}
	})
	err := call()
	if !overdue.Stop() {
		o.hungCalls.Add(-1)
	}
	return err
}

// awaitSpool makes a call on the spool for the session, which must outlive a spool that hangs. A late call goes on in
// the background.
func (o *obstacles) awaitSpool(call func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = o.useSpool(func() error {
			call()
			return nil
		})
	}()
	select {
	case <-done:
	case <-time.After(spoolPatience):
		o.lateCalls.Add(1)
		go func() {
			<-done
			o.lateCalls.Add(-1)
		}()
	}
}

// spoolIsLate reports whether such a call is still under way.
func (o *obstacles) spoolIsLate() bool { return o.lateCalls.Load() > 0 }

// noteShutdown has a heartbeat say at once that the machine shuts down.
func (o *obstacles) noteShutdown() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.shutsDown() {
		o.logger.Info("the machine shuts down, its jobs are ending")
		raise(o.answered)
	}
	o.shutdownAt = time.Now()
}

func (o *obstacles) isShuttingDown() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.shutsDown()
}

// shutsDown requires mu.
func (o *obstacles) shutsDown() bool { return time.Since(o.shutdownAt) < shutdownLife }

// message returns nil if there is nothing to say. It has each found user only once.
func (o *obstacles) message() *wire.LaunchObstacles {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := &wire.LaunchObstacles{
		SpoolHangs: o.hungCalls.Load() > 0, FoundUsers: o.found, ShutsDown: o.shutsDown(), MemoryUnlimited: o.memoryUnlimited,
	}
	o.found = nil
	for uid, user := range o.missing {
		m.MissingUsers = append(m.MissingUsers, &wire.JobUser{Uid: uid, Name: user.name})
	}
	if !m.SpoolHangs && !m.ShutsDown && !m.MemoryUnlimited && len(m.MissingUsers)+len(m.FoundUsers) == 0 {
		return nil
	}
	return m
}
