package api

import (
	"context"
	"errors"
	"io/fs"
	"os/user"
	"strconv"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/usergroups"
)

// Directories such as LDAP answer slowly, so their answers are kept for a while. During an outage most of them answer
// "no such user", so no failed lookup is final.
const (
	accountLife   = time.Minute
	groupsLife    = 5 * time.Second // short, because membership is a permission
	failureLife   = 2 * time.Second // until a failed lookup is repeated
	lastKnownLife = time.Hour       // for which the last answer replaces failed lookups
	lookupWait    = 3 * time.Second // after which a lookup counts as failed, although it goes on

	maxAccounts = 10_000 // in each cache
	nobodyID    = 65534
)

var errLookupSlow = errors.New("no answer from the name service")

// accounts caches the user accounts of this machine.
type accounts struct {
	byName expiring[string, account]
	byUID  expiring[uint32, account]
	groups expiring[uint32, []string]
	gids   expiring[string, string]
	owners expiring[struct{}, map[any]account]
}

type account struct {
	name     string
	uid, gid uint32
	// unverified means that the user may exist, but the name service has not said so. The rest is from the user's jobs, if any.
	unverified bool
}

func toAccount(u *user.User, err error) (account, error) {
	if err != nil {
		return account{}, err
	}
	return account{name: u.Username, uid: toID(u.Uid), gid: toID(u.Gid)}, nil
}

func decimal(id uint32) string { return strconv.FormatUint(uint64(id), 10) }

// isNotFound reports whether the name service answered that there is no such entry. A container may have no /etc/passwd.
func isNotFound(err error) bool {
	return errors.As(err, new(user.UnknownUserError)) || errors.As(err, new(user.UnknownUserIdError)) ||
		errors.As(err, new(user.UnknownGroupError)) || errors.Is(err, fs.ErrNotExist)
}

func (a *accounts) lookupName(name string) (account, error) {
	return a.byName.get(name, accountLife, func() (account, error) { return toAccount(user.Lookup(name)) })
}

func (a *accounts) lookupUID(uid uint32) (account, error) {
	return a.byUID.get(uid, accountLife, func() (account, error) { return toAccount(user.LookupId(decimal(uid))) })
}

func (a *accounts) lookupGroup(name string) (gid string, _ error) {
	return a.gids.get(name, groupsLife, func() (string, error) {
		group, err := user.LookupGroup(name)
		if err != nil {
			return "", err
		}
		return group.Gid, nil
	})
}

func (a *accounts) lookupGroupsOf(uid uint32) (gids []string, _ error) {
	return a.groups.get(uid, groupsLife, func() ([]string, error) {
		account, err := user.LookupId(decimal(uid))
		if err != nil {
			return nil, err
		}
		return usergroups.IDs(account)
	})
}

// accountNamed returns a user's present or last known account, or else the one in the user's jobs. Without any, its IDs
// are noID.
func (s *Server) accountNamed(name string) account {
	found, err := s.accounts.lookupName(name)
	if err == nil {
		return found
	}
	if found.name == "" {
		found = s.jobOwners()[name]
	}
	if found.name != "" {
		if holder, err := s.accounts.lookupUID(found.uid); err != nil || holder.name == found.name { // or the UID is another user's now
			return found
		}
	}
	return account{name: name, uid: noID, gid: noID, unverified: !isNotFound(err)}
}

// accountOf is accountNamed for a UID. Without an account, the name is the UID.
func (s *Server) accountOf(uid uint32) account {
	found, err := s.accounts.lookupUID(uid)
	if found.name != "" {
		return found
	}
	if owner, known := s.jobOwners()[uid]; known {
		return owner
	}
	return account{name: decimal(uid), uid: uid, gid: noID, unverified: !isNotFound(err)}
}

// jobOwners has the users of all jobs by name and by UID, unless that is privileged or shared by users without an account.
func (s *Server) jobOwners() map[any]account {
	owners, _ := s.accounts.owners.get(struct{}{}, groupsLife, func() (map[any]account, error) { // if it is slow, the last result serves
		owners := map[any]account{}
		for job := range s.config.View().Jobs() {
			owner := account{name: job.Spec.User, uid: job.Spec.UID, gid: noID, unverified: true}
			if owners[owner.uid] != owner && !s.privileged(owner.uid) && owner.uid != nobodyID && owner.name != decimal(owner.uid) {
				owners[owner.name], owners[owner.uid] = owner, owner
			}
		}
		return owners, nil
	})
	return owners
}

// privileged reports whether a UID is root's, or the controller's own: its jobs could use the controller's socket as an admin.
func (s *Server) privileged(uid uint32) bool { return uid == 0 || uid == s.self }

func (s *Server) accountUnavailable(name string) error {
	return core.Refuse(core.Unavailable, "account_unavailable", name, s.config.Name)
}

// expiring is a cache whose entries expire.
type expiring[K comparable, V any] struct {
	mu    sync.Mutex
	known map[K]*cached[V] // guarded by mu, the entries too
}

type cached[V any] struct {
	value   V // of the last lookup that succeeded
	foundAt time.Time
	err     error           // of the last lookup
	until   time.Time       // of the next lookup
	waited  <-chan struct{} // closed once the last lookup has ended or has taken lookupWait
}

// get returns the result of lookup, which concurrent callers share. With an error it returns the last known value, or zero.
func (c *expiring[K, V]) get(key K, life time.Duration, lookup func() (V, error)) (value V, _ error) {
	c.mu.Lock()
	entry := c.known[key]
	if entry == nil {
		if c.known == nil || len(c.known) >= maxAccounts {
			c.known = map[K]*cached[V]{}
		}
		entry = &cached[V]{}
		c.known[key] = entry
	}
	if !time.Now().Before(entry.until) {
		ctx, done := context.WithTimeout(context.Background(), lookupWait)
		entry.err, entry.until, entry.waited = errLookupSlow, time.Now().Add(accountLife), ctx.Done()
		go func() { // NSS cannot be interrupted, so nothing waits for its end
			defer done()
			found, err := lookup()
			c.mu.Lock()
			defer c.mu.Unlock()
			entry.err, entry.until = err, time.Now().Add(failureLife)
			if err == nil {
				entry.value, entry.foundAt, entry.until = found, time.Now(), time.Now().Add(life)
			}
		}()
	}
	waited := entry.waited
	c.mu.Unlock()
	<-waited
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(entry.foundAt) <= lastKnownLife {
		value = entry.value
	}
	return value, entry.err
}
