package program

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/usergroups"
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

// lookupUser finds a user by name or uid. The credential is nil for the daemon's own user.
func lookupUser(name string) (*user.User, *syscall.Credential, error) {
	if name == "" {
		account, _ := user.Current() // a container's uid may have no name
		return cmp.Or(account, &user.User{HomeDir: "/"}), nil, nil
	}
	lookup := user.Lookup
	if _, err := strconv.Atoi(name); err == nil {
		lookup = user.LookupId
	}
	account, err := lookup(name)
	if err != nil || account.Uid == strconv.Itoa(os.Geteuid()) {
		return account, nil, err
	}
	if os.Geteuid() != 0 {
		return nil, nil, fmt.Errorf("running as user %s requires a daemon that runs as root", name)
	}
	groups, err := usergroups.IDs(account)
	if err != nil {
		return nil, nil, err
	}
	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, nil, fmt.Errorf("user %s: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	return account, &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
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
