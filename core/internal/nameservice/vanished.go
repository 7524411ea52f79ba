package nameservice

import (
	"slices"
	"sync"
	"time"
)

// vanishedGroups notices an outage for local accounts. The list of their groups has no error then: it only lacks those of
// the directory. A group that a user has merely left can still be looked up. The zero value is ready.
type vanishedGroups struct {
	mu    sync.Mutex
	byUID map[uint32]lastList // guarded by mu
}

// lastList has the groups of a user, with those that have vanished.
type lastList struct {
	groups []uint32
	err    error // a failure, for one that has vanished since; or nil
}

// note compares a user's present groups with the last ones. It calls find for those that are missing.
func (v *vanishedGroups) note(uid uint32, present []uint32, find func(gid uint32) (Group, error)) {
	last := v.get(uid)
	next := lastList{groups: slices.Clip(present)}
	for _, gid := range last.groups {
		if slices.Contains(present, gid) {
			continue
		}
		if _, err := find(gid); err != nil {
			next.groups = append(next.groups, gid)
			next.err = failure{error: err, since: time.Now().Add(-FailingFor(last.err))}
		}
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	if v.byUID == nil || len(v.byUID) >= maxEntries {
		v.byUID = map[uint32]lastList{}
	}
	v.byUID[uid] = next
}

// get forgets a group an hour after it has vanished.
func (v *vanishedGroups) get(uid uint32) lastList {
	v.mu.Lock()
	defer v.mu.Unlock()
	if last := v.byUID[uid]; FailingFor(last.err) <= lastKnownLife {
		return last
	}
	return lastList{}
}
