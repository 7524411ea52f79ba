package shim

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/internal/usergroups"
	"github.com/rowelhq/rowel/core/wire"
)

// account is the user that a job runs as.
type account struct {
	name  string
	home  string
	group string // the name of the job's group; only for a job of srun or salloc

	// credential is what the processes take on; nil when the agent runs as that user
	// already.
	credential *syscall.Credential

	mounts *mountns.Namespace // in which do resolves paths; nil: the node's

	trustsLinks bool      // openPath then has no linkGuard
	submittedAt time.Time // of the job, for that guard
}

// resolveAccount finds the job's user on this node, for an agent that runs as the uid
// self. An agent that is not root can run
// jobs of its own user only; one that is root needs the user to be known here, because
// a user's further groups come from the node, besides those that the controller has sent. If the job's UID or name is
// another account's here, the error is an *owner.ChangedError.
func resolveAccount(spec *core.JobSpec, sent *wire.JobAccount, self int) (account, error) {
	acc := account{name: spec.User, home: "/"}
	if spec.From().Attached { // as in Slurm, batch jobs are spared the lookup
		acc.group = groupName(spec.GID)
	}
	known, err := user.LookupId(number(uint64(spec.UID)))
	if err == nil {
		acc.home = known.HomeDir
	}
	switch {
	case int64(self) == int64(spec.UID):
		return acc, nil
	case self != 0:
		return account{}, fmt.Errorf("permission denied: the agent runs as uid %d and cannot start a job as uid %d; run the agent as root", self, spec.UID)
	case err != nil && !errors.As(err, new(user.UnknownUserIdError)):
		return account{}, lookupError{fmt.Errorf("look up user %s: %w", spec.User, err)}
	}
	if err := checkOwner(spec, sent); err != nil {
		return account{}, err
	}
	if err != nil {
		return account{}, fmt.Errorf("user %s (uid %d) not found on this node: %w", spec.User, spec.UID, err)
	}
	groups, err := groupsOf(known)
	if err != nil {
		return account{}, lookupError{fmt.Errorf("groups of user %s: %w", known.Username, err)}
	}
	if groups, err = mergeGroups(sent.GetGroups(), groups); err != nil {
		return account{}, fmt.Errorf("groups of user %s: %w", spec.User, err)
	}
	acc.credential = &syscall.Credential{Uid: spec.UID, Gid: spec.GID, Groups: groups}
	return acc, nil
}

func checkOwner(spec *core.JobSpec, sent *wire.JobAccount) error {
	err := owner.Check(spec, sent.GetAliases(), nameservice.Direct{})
	if err == nil || errors.As(err, new(*owner.ChangedError)) {
		return err
	}
	return lookupError{fmt.Errorf("look up user %s: %w", spec.User, err)}
}

// maxGroups is NGROUPS_MAX of Linux.
const maxGroups = 65536

// mergeGroups returns the groups of both lists. It drops none: a job with fewer might silently skip files.
func mergeGroups(sent, found []uint32) ([]uint32, error) {
	all := slices.Concat(sent, found)
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) > maxGroups {
		return nil, fmt.Errorf("too many groups: %d, the kernel's limit is %d; remove the user from some", len(all), maxGroups)
	}
	return all, nil
}

// lookupTimeout bounds the wait for NSS, which hangs while its directory server does. A minute would count as a run
// that resets the requeue delay, and one user's jobs would take the same nodes again and again.
const lookupTimeout = 45 * time.Second

// awaitAccount is resolveAccount for this process, with a timeout.
func awaitAccount(spec *core.JobSpec, sent *wire.JobAccount) (account, error) {
	var acc account
	done := make(chan error, 1)
	go func() {
		var err error
		acc, err = resolveAccount(spec, sent, os.Geteuid())
		done <- err
	}()
	select {
	case err := <-done:
		return acc, err
	case <-time.After(lookupTimeout):
		return account{}, lookupError{fmt.Errorf("look up user %s: no answer from NSS within %v", spec.User, lookupTimeout)}
	}
}

func groupsOf(u *user.User) ([]uint32, error) {
	ids, err := usergroups.IDs(u)
	if err != nil {
		return nil, err
	}
	groups := make([]uint32, 0, len(ids))
	for _, id := range ids {
		gid, err := strconv.ParseUint(id, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("group id %q: %w", id, err)
		}
		groups = append(groups, uint32(gid))
	}
	return groups, nil
}

// do runs f on a thread with the account's effective IDs and without capabilities, so that a path named by a user
// reaches nothing that the user could not reach, except for this process's own directory in /proc: see openPath.
// f must not start goroutines or processes.
func (a account) do(f func() error) error {
	if a.credential == nil {
		return a.mounts.Do(f)
	}
	if a.mounts != nil {
		return a.mounts.Do(func() error { // its thread is not used again
			if err := takeFileRights(a.credential); err != nil {
				return fmt.Errorf("switch to uid %d: %w", a.credential.Uid, err)
			}
			return f()
		})
	}
	result := make(chan error, 1)
	go func() {
		// A thread that does not get its own rights back stays locked, and ends with the goroutine.
		runtime.LockOSThread()
		own, err := ownRights()
		if err == nil {
			err = takeFileRights(a.credential)
		}
		if err != nil {
			result <- fmt.Errorf("switch to uid %d: %w", a.credential.Uid, err)
			return
		}
		err = f()
		if takeFileRights(own) == nil {
			runtime.UnlockOSThread() // to start a thread takes longer than most of what is done here
		}
		result <- err
	}()
	return <-result
}

// ownRights returns what the calling thread has, which is what the process was started with.
func ownRights() (*syscall.Credential, error) {
	groups, err := syscall.Getgroups()
	own := &syscall.Credential{Uid: uint32(os.Geteuid()), Gid: uint32(os.Getegid())}
	for _, id := range groups {
		own.Groups = append(own.Groups, uint32(id))
	}
	return own, err
}

// takeFileRights changes the effective IDs and the groups of the calling thread, and no other. It uses bare system
// calls because those of package syscall change every thread. The kernel clears the effective capabilities when the
// effective UID leaves 0, and restores them when it returns.
func takeFileRights(c *syscall.Credential) error {
	const unchanged = ^uintptr(0)
	var groups unsafe.Pointer
	if len(c.Groups) > 0 {
		groups = unsafe.Pointer(&c.Groups[0])
	}
	_, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, unchanged, 0, unchanged) // the other calls need root
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(c.Groups)), uintptr(groups), 0)
	}
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_SETRESGID, unchanged, uintptr(c.Gid), unchanged)
	}
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_SETRESUID, unchanged, uintptr(c.Uid), unchanged)
	}
	if errno != 0 {
		return fmt.Errorf("%w: the agent needs CAP_SETUID and CAP_SETGID", errno)
	}
	return nil
}

// groupName returns the number of a group that has no name on this node.
func groupName(gid uint32) string {
	group, err := usergroups.ByID(number(uint64(gid)))
	if err != nil {
		return number(uint64(gid))
	}
	return group.Name
}
