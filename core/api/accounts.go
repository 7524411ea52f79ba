package api

import (
	"os/user"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/usergroups"
)

// Directories such as LDAP answer slowly, so their answers are kept for a while.
const (
	accountLife = time.Minute
	groupsLife  = 5 * time.Second // short, because membership is a permission

	maxAccounts = 10_000 // in each cache
)

// accounts caches the user accounts of this machine.
type accounts struct {
	ids    expiring[string, [2]uint32]
	groups expiring[uint32, []string]
	gids   expiring[string, uint32]
}

// find returns noID twice for a user who has no account.
func (a *accounts) find(name string) (uid, gid uint32) {
	ids := a.ids.get(name, accountLife, func() [2]uint32 {
		u, err := user.Lookup(name)
		if err != nil {
			return [2]uint32{noID, noID}
		}
		return [2]uint32{toID(u.Uid), toID(u.Gid)}
	})
	return ids[0], ids[1]
}

// findGroup returns noID for a group that does not exist.
func (a *accounts) findGroup(name string) uint32 {
	return a.gids.get(name, groupsLife, func() uint32 {
		group, err := user.LookupGroup(name)
		if err != nil {
			return noID
		}
		return toID(group.Gid)
	})
}

func (a *accounts) inGroup(uid, gid uint32) bool {
	groups := a.groups.get(uid, groupsLife, func() []string {
		account, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
		if err != nil {
			return nil
		}
		groups, _ := usergroups.IDs(account) // none after an error
		return groups
	})
	return slices.Contains(groups, strconv.FormatUint(uint64(gid), 10))
}

// expiring is a cache whose entries expire.
type expiring[K comparable, V any] struct {
	mu    sync.Mutex
	known map[K]cached[V] // guarded by mu
}

type cached[V any] struct {
	value V
	until time.Time
}

// get calls lookup, without the lock, unless it has a current value.
func (c *expiring[K, V]) get(key K, life time.Duration, lookup func() V) V {
	c.mu.Lock()
	entry := c.known[key]
	c.mu.Unlock()
	if time.Now().Before(entry.until) {
		return entry.value
	}
	entry = cached[V]{until: time.Now().Add(life), value: lookup()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) >= maxAccounts {
		c.known = map[K]cached[V]{}
	}
	c.known[key] = entry
	return entry.value
}
