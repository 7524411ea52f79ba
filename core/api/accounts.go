package api

import (
	"strconv"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

const (
	ownersLife = 5 * time.Second // for which the result of jobOwners is reused
	nobodyID   = core.NobodyUID
)

// names is what the server needs of a nameservice.Resolver.
type names interface {
	User(name string) (nameservice.User, error)
	UserByID(uid uint32) (nameservice.User, error)
	Group(name string) (nameservice.Group, error)
	GroupByID(gid uint32) (nameservice.Group, error)
	GroupIDs(uid uint32) ([]uint32, error)
	KnownGroupIDs(uid uint32) []uint32
	VanishedGroup(uid uint32) error
}

type account struct {
	name     string
	uid, gid uint32
	// unverified means that the user may exist, but the name service has not said so. The rest is from the user's jobs, if any.
	unverified bool
}

func toAccount(u nameservice.User, err error) (account, error) {
	return account{name: u.Name, uid: u.UID, gid: u.GID}, err
}

func decimal(id uint32) string { return strconv.FormatUint(uint64(id), 10) }

// accountNamed returns a user's present or last known account, or else the one in the user's jobs. Without any, its IDs
// are noID.
func (s *Server) accountNamed(name string) account {
	found, err := toAccount(s.config.Names.User(name))
	if err == nil {
		return found
	}
	if found.name == "" {
		found = s.jobOwners()[name]
	}
	if found.name != "" {
		if holder, err := s.config.Names.UserByID(found.uid); err != nil || holder.Name == found.name { // or the UID is another user's now
			return found
		}
	}
	return account{name: name, uid: noID, gid: noID, unverified: !nameservice.IsNotFound(err)}
}

// accountOf is accountNamed for a UID. Without an account, the name is the UID.
func (s *Server) accountOf(uid uint32) account {
	found, err := toAccount(s.config.Names.UserByID(uid))
	if found.name != "" {
		found.name = s.userNames().OfAccount(nameservice.User{Name: found.name, UID: uid})
		return found
	}
	if uid == 0 && !nameservice.IsNotFound(err) { // an administrator must be able to act while lookups hang
		return account{name: "root"}
	}
	if owner, known := s.jobOwners()[uid]; known {
		return owner
	}
	return account{name: decimal(uid), uid: uid, gid: noID, unverified: !nameservice.IsNotFound(err)}
}

// ownerIndex is the last result of jobOwners.
type ownerIndex struct {
	mu      sync.Mutex
	owners  map[any]account // guarded by mu; replaced, never changed
	builtAt time.Time       // guarded by mu
}

// jobOwners has the users of all jobs by name and by UID, unless that is privileged or shared by users without an account.
func (s *Server) jobOwners() map[any]account {
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	if time.Since(s.owners.builtAt) < ownersLife {
		return s.owners.owners
	}
	owners := map[any]account{}
	for job := range s.config.View().Jobs() {
		owner := account{name: job.Spec.User, uid: job.Spec.UID, gid: noID, unverified: true}
		if owners[owner.uid] != owner && !s.privileged(owner.uid) && owner.uid != nobodyID && owner.name != decimal(owner.uid) {
			owners[owner.name], owners[owner.uid] = owner, owner
		}
	}
	s.owners.owners = owners
	s.owners.builtAt = time.Now()
	return owners
}

// privileged reports whether a UID is root's, or the controller's own: its jobs could use the controller's socket as an admin.
func (s *Server) privileged(uid uint32) bool { return uid == 0 || uid == s.self }

func (s *Server) accountUnavailable(name string) error {
	return core.Refuse(core.Unavailable, "account_unavailable", name, s.config.Name)
}

// groupUnavailable returns the refusal for a group whose lookup fails. That can stop many users, so it is also logged.
func (s *Server) groupUnavailable(group string, cause error) error {
	if s.refusals.First("group " + group) {
		s.log.Warn("group lookup failed, submissions that depend on it wait", "group", group, "error", cause)
	}
	return core.Refuse(core.Unavailable, "group_unavailable", group, s.config.Name, cause.Error())
}
