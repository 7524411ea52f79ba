package program

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// runGroup runs cmd and kills its process group when ctx is done, and unless detach is set also when it exits.
func runGroup(ctx context.Context, cmd *exec.Cmd, detach bool) (killed bool, _ error) {
	runtime.LockOSThread() // Pdeathsig is tied to the thread
	defer runtime.UnlockOSThread()
	if err := context.Cause(ctx); err != nil {
		return false, err
	}
	if err := cmd.Start(); err != nil {
		return false, err
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		// WNOWAIT keeps the ID reserved until the group has been killed.
		for unix.Waitid(unix.P_PID, cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
		}
	}()
	killed = !chans.Await(ctx, exited)
	if killed || !detach {
		_ = unix.Kill(-cmd.Process.Pid, unix.SIGKILL) // the group may be empty
	}
	<-exited
	if err := cmd.Wait(); cmd.ProcessState == nil {
		return killed, err
	}
	return killed, nil
}

// lookupUser finds a user by name or uid. The credential is nil for the daemon's own user. During an outage of the name
// service it returns the last known account.
func lookupUser(name string) (nameservice.User, *syscall.Credential, error) {
	names := nameservice.System()
	if name == "" {
		account, _ := names.UserByID(uint32(os.Getuid())) // a container's uid may have no name
		if account.Name == "" {
			account.Home = "/"
		}
		return account, nil, nil
	}
	account, err := findUser(names, name)
	switch {
	case account.Name == "":
		return account, nil, err
	case int(account.UID) == os.Geteuid():
		return account, nil, nil
	case os.Geteuid() != 0:
		return account, nil, fmt.Errorf("running as user %s requires a daemon that runs as root", name)
	}
	groups, err := names.GroupIDs(account.UID)
	if groups == nil && err != nil {
		return account, nil, err
	}
	return account, &syscall.Credential{Uid: account.UID, Gid: account.GID, Groups: groups}, nil
}

func findUser(names *nameservice.Resolver, name string) (nameservice.User, error) {
	if uid, err := strconv.ParseUint(name, 10, 32); err == nil {
		return names.UserByID(uint32(uid))
	}
	return names.User(name)
}

// abandonedRuns counts, by program, the runs that Run has left behind because they hang. Each holds a thread, and Go
// ends a process that has 10,000.
var abandonedRuns sync.Map

const maxAbandonedRuns = 64

func abandonedRunsOf(program string) *atomic.Int32 {
	count, _ := abandonedRuns.LoadOrStore(program, new(atomic.Int32))
	return count.(*atomic.Int32)
}

// limitedBuffer keeps the first bytes of a stream and calls overflow if there are more. It then keeps only an
// excerpt, so that a flood does not also make the plugin miss its deadline.
type limitedBuffer struct {
	data     []byte
	limit    int
	full     bool
	overflow func()
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	const excerpt = 4 << 10
	if b.full {
		return len(p), nil
	}
	kept := min(len(p), b.limit-len(b.data))
	b.data = append(b.data, p[:kept]...)
	if kept < len(p) {
		b.data, b.full = b.data[:min(len(b.data), excerpt)], true
		b.overflow()
	}
	return len(p), nil
}
