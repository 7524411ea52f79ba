// Package bench has the parts that test/peers and test/soak share: namespaces, daemons, process statistics and tables.
package bench

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Isolate runs this program again in new namespaces, with only PATH and env as its environment. Every daemon ends with
// the PID namespace, whose first process is a shell that reaps orphans.
func Isolate(ctx context.Context, stdout io.Writer, env []string, args ...string) error {
	if os.Geteuid() != 0 {
		return errors.New("requires root, to create namespaces")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	inner := exec.CommandContext(ctx, "bash", "-ec", `
		mount -t proc proc /proc
		hash ip || { echo "install iproute2" >&2; exit 1; }
		ip link set lo up
		"$@"; exit`, "-", self)
	inner.Args = append(inner.Args, args...)
	inner.Env = append(env, "PATH=/usr/bin:/usr/sbin:/bin:/sbin:"+os.Getenv("PATH"))
	inner.Stdout, inner.Stderr = stdout, os.Stderr
	inner.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	return errors.Join(inner.Run(), context.Cause(ctx))
}
