// Package nameservice looks up users, groups and hosts, and bounds every wait for them.
//
// The C library cannot interrupt a lookup, and a directory or name server can hang for minutes. So each lookup runs in
// a goroutine of its own. Callers share it, stop waiting for it, and get the last known answer meanwhile.
package nameservice

import (
	"errors"
	"fmt"
	"io/fs"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/usergroups"
)

const (
	// Wait is how long a daemon waits for a user or a group.
	Wait = 3 * time.Second

	accountLife    = time.Minute
	membershipLife = 5 * time.Second // short, because membership is a permission
)

// The subjects of lookups. A lookup's name is its subject, a space and its key.
const (
	userSubject       = "user"
	uidSubject        = "UID"
	groupSubject      = "group"
	gidSubject        = "GID"
	membershipSubject = "the groups of UID"
)

// ErrNoAnswer is in the chain of the error for a lookup that has not returned in time. It may still succeed.
var ErrNoAnswer = errors.New("no answer from the name service")

// User is an account of this machine.
type User struct {
	Name     string
	FullName string
	Home     string
	UID, GID uint32
}

// Group is a group of this machine.
type Group struct {
	Name string
	GID  uint32
}

// Resolver looks up users and groups, and caches the answers until they expire or the local files change.
// It is safe for concurrent use.
//
// During an outage most directories answer "no such user", so no failure is final: with an error, each method also
// returns the last answer of the past hour, or the zero value.
type Resolver struct {
	backlog      backlog
	usersByName  cache[string, User]
	usersByID    cache[uint32, User]
	confirmed    cache[uint32, User]
	groupsByName cache[string, Group]
	groupsByID   cache[uint32, Group]
	memberships  cache[uint32, []uint32]
	vanished     vanishedGroups
}

// New returns a resolver whose callers wait for a lookup for at most so long.
func New(wait time.Duration) *Resolver { return &Resolver{backlog: backlog{wait: wait}} }

// System returns the resolver that the components of a process share.
var System = sync.OnceValue(func() *Resolver { return New(Wait) })

// User looks up a user by name.
func (r *Resolver) User(name string) (User, error) {
	return r.usersByName.get(&r.backlog, query[string, User]{subject: userSubject, key: name, life: accountLife, lookup: findUser})
}

// UserByID looks up a user by UID.
func (r *Resolver) UserByID(uid uint32) (User, error) {
	return r.usersByID.get(&r.backlog, query[uint32, User]{subject: uidSubject, key: uid, life: accountLife, lookup: findUID})
}

// Confirm returns the error of UserByID, but never relies on an earlier success.
func (r *Resolver) Confirm(uid uint32) error {
	_, err := r.confirmed.get(&r.backlog, query[uint32, User]{subject: uidSubject, key: uid, lookup: findUID})
	return err
}

// Group looks up a group by name.
func (r *Resolver) Group(name string) (Group, error) {
	q := query[string, Group]{subject: groupSubject, key: name, life: membershipLife, lookup: findGroup}
	return r.groupsByName.get(&r.backlog, q)
}

// GroupByID looks up a group by GID.
func (r *Resolver) GroupByID(gid uint32) (Group, error) {
	return r.groupsByID.get(&r.backlog, query[uint32, Group]{subject: gidSubject, key: gid, life: accountLife, lookup: findGID})
}

// GroupIDs lists all groups of a user. The caller must not change the result.
func (r *Resolver) GroupIDs(uid uint32) ([]uint32, error) {
	q := query[uint32, []uint32]{subject: membershipSubject, key: uid, life: membershipLife, lookup: r.findGroupIDs}
	return r.memberships.get(&r.backlog, q)
}

func (r *Resolver) findGroupIDs(uid uint32) ([]uint32, error) {
	groups, err := groupsOfAccount(user.LookupId(decimal(uid)))
	if err == nil {
		r.vanished.note(uid, groups, findGID)
	}
	return groups, err
}

// VanishedGroup returns the error for a group that GroupIDs has stopped listing for a user within the last hour, and that
// could not be looked up either. It reads memory only.
func (r *Resolver) VanishedGroup(uid uint32) error { return r.vanished.get(uid).err }

// KnownGroupIDs returns the last list of GroupIDs together with the groups that have vanished from it, or nil. It reads
// memory only. The caller must not change the result.
func (r *Resolver) KnownGroupIDs(uid uint32) []uint32 { return r.vanished.get(uid).groups }

// UserName returns the present or last known name of a user, or else the UID in decimal.
func (r *Resolver) UserName(uid uint32) string {
	if found, _ := r.UserByID(uid); found.Name != "" {
		return found.Name
	}
	return decimal(uid)
}

// GroupName returns the present or last known name of a group, or else the GID in decimal.
func (r *Resolver) GroupName(gid uint32) string {
	if found, _ := r.GroupByID(gid); found.Name != "" {
		return found.Name
	}
	return decimal(gid)
}

// Hanging returns the name of a lookup whose answer is overdue, such as "user alice", or "". It hangs once it has had
// no timely answer for ten seconds although it is repeated. Hanging reads memory only.
func (r *Resolver) Hanging() (lookup string, since time.Time, hangs bool) { return r.backlog.hanging() }

// Try repeats a lookup that is overdue on another machine, and does not wait for it. Hanging returns it until it has an
// answer here.
func (r *Resolver) Try(lookup string) {
	for subject, find := range finders {
		if key, matches := strings.CutPrefix(lookup, subject+" "); matches {
			r.backlog.try(lookup, func() { find(key) })
		}
	}
}

// finders has a lookup for each subject. Only the time that it takes matters.
var finders = map[string]func(key string){
	userSubject:       func(name string) { _, _ = findUser(name) },
	uidSubject:        func(uid string) { _, _ = user.LookupId(uid) },
	groupSubject:      func(name string) { _, _ = findGroup(name) },
	gidSubject:        func(gid string) { _, _ = usergroups.ByID(gid) },
	membershipSubject: func(uid string) { _, _ = groupsOfAccount(user.LookupId(uid)) },
}

// Direct looks up users without a cache or a time limit, for the process of one job.
type Direct struct{}

// User looks up a user by name.
func (Direct) User(name string) (User, error) { return findUser(name) }

// UserByID looks up a user by UID.
func (Direct) UserByID(uid uint32) (User, error) { return findUID(uid) }

// IsNotFound reports whether the name service answered that there is no such entry. A container may have no /etc/passwd.
func IsNotFound(err error) bool {
	for _, kind := range []any{
		new(user.UnknownUserError), new(user.UnknownUserIdError), new(user.UnknownGroupError), new(user.UnknownGroupIdError),
	} {
		if errors.As(err, kind) {
			return true
		}
	}
	return errors.Is(err, fs.ErrNotExist)
}

func findUser(name string) (User, error) { return toUser(user.Lookup(name)) }

func findUID(uid uint32) (User, error) { return toUser(user.LookupId(decimal(uid))) }

func findGroup(name string) (Group, error) { return toGroup(usergroups.ByName(name)) }

func findGID(gid uint32) (Group, error) { return toGroup(usergroups.ByID(decimal(gid))) }

func groupsOfAccount(account *user.User, err error) ([]uint32, error) {
	if err != nil {
		return nil, err
	}
	texts, err := usergroups.IDs(account)
	if err != nil {
		return nil, err
	}
	return parseIDs(texts...)
}

func toUser(found *user.User, err error) (User, error) {
	if err != nil {
		return User{}, err
	}
	ids, err := parseIDs(found.Uid, found.Gid)
	if err != nil {
		return User{}, err
	}
	return User{Name: found.Username, FullName: found.Name, Home: found.HomeDir, UID: ids[0], GID: ids[1]}, nil
}

func toGroup(found *user.Group, err error) (Group, error) {
	if err != nil {
		return Group{}, err
	}
	ids, err := parseIDs(found.Gid)
	if err != nil {
		return Group{}, err
	}
	return Group{Name: found.Name, GID: ids[0]}, nil
}

func parseIDs(texts ...string) ([]uint32, error) {
	ids := make([]uint32, len(texts))
	for i, text := range texts {
		id, err := strconv.ParseInt(text, 10, 64) // os/user gives a large GID as a negative number
		if err != nil {
			return nil, fmt.Errorf("invalid ID from the name service: %w", err)
		}
		ids[i] = uint32(id)
	}
	return ids, nil
}

func decimal(id uint32) string { return strconv.FormatUint(uint64(id), 10) }
