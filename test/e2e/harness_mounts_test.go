package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

// endOnce returns a function that ends a hang at its first call. The test's end calls it too, before any daemon is
// killed: a process that waits for a file system may not die.
func endOnce(t testing.TB, end func()) func() {
	once := sync.OnceFunc(end)
	t.Cleanup(once)
	return once
}

// mountNamespace holds the private mounts of one host. It outlasts the host's daemon, and the test's own goroutines never
// see its mounts.
type mountNamespace struct {
	t      testing.TB
	host   *network.Host // nil: it has the test's network
	handle *os.File
}

func newMountNamespace(t testing.TB, host *network.Host) *mountNamespace {
	t.Helper()
	testenv.Root(t, "mount files in a private namespace")
	n := &mountNamespace{t: t, host: host}
	err := n.onOwnThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return err
		}
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
			return err
		}
		n.handle, err = os.Open("/proc/thread-self/ns/mnt")
		return err
	})
	if err != nil {
		t.Fatalf("make a mount namespace: %v", err)
	}
	t.Cleanup(func() { _ = n.handle.Close() })
	return n
}

// onOwnThread calls f in the host's network, on a thread that then ends.
func (n *mountNamespace) onOwnThread(f func() error) error {
	if n.host != nil {
		return n.host.Run(f)
	}
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		done <- f()
	}()
	return <-done
}

// enter moves the calling thread, which must end with its goroutine, into the namespace.
func (n *mountNamespace) enter() error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return fmt.Errorf("detach the thread's working directory: %w", err)
	}
	if err := unix.Setns(int(n.handle.Fd()), unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("enter the mount namespace: %w", err)
	}
	return unix.Chdir(dir)
}

// run calls f with the host's network and mounts.
func (n *mountNamespace) run(f func() error) {
	n.t.Helper()
	err := n.onOwnThread(func() error {
		if err := n.enter(); err != nil {
			return err
		}
		return f()
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

// bind lays a file over another, until the returned function is called.
func (n *mountNamespace) bind(file, over string) (unbind func()) {
	n.t.Helper()
	n.run(func() error {
		return os.NewSyscallError("mount over "+over, unix.Mount(file, over, "", unix.MS_BIND, ""))
	})
	return func() {
		n.run(func() error { return os.NewSyscallError("unmount "+over, unix.Unmount(over, unix.MNT_DETACH)) })
	}
}

// hangLookups makes each look-up in a file such as /etc/group wait, as for a directory server that does not answer. After
// serve, new look-ups succeed. Those that wait already go on until release, and then fail.
func (n *mountNamespace) hangLookups(file string) (serve, release func()) {
	n.t.Helper()
	fifo := filepath.Join(n.t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o644); err != nil {
		n.t.Fatal(err)
	}
	serve = sync.OnceFunc(n.bind(fifo, file))
	return serve, endOnce(n.t, func() {
		serve()
		if writer, err := os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil { // fails if none waits
			_ = writer.Close()
		}
	})
}

// hangNameService makes all look-ups of users and groups wait.
func (n *mountNamespace) hangNameService() (end func()) {
	n.t.Helper()
	_, releaseUsers := n.hangLookups("/etc/passwd")
	_, releaseGroups := n.hangLookups("/etc/group")
	return func() {
		releaseUsers()
		releaseGroups()
	}
}

// remoteDir is a file system that can hang as NFS does: unlike on a frozen disk, reads and stat wait too.
type remoteDir struct {
	t      testing.TB
	path   string // where its host has mounted it
	server *os.Process
}

// mountRemote mounts a remoteDir with the files of a directory, which it never changes. An empty name means no files.
func (n *mountNamespace) mountRemote(files string) *remoteDir {
	t := n.t
	t.Helper()
	program := testenv.Program(t, "fuse-overlayfs", "fuse-overlayfs")
	if _, err := os.Stat("/dev/fuse"); err != nil {
		testenv.Missing(t, "FUSE: %v", err)
	}
	if files == "" {
		files = t.TempDir()
	}
	d := &remoteDir{t: t, path: t.TempDir()}
	// With timeout=0, the kernel asks the server for every name and attribute.
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s,timeout=0,writeback=0", files, t.TempDir(), t.TempDir())
	server := exec.Command(program, "-f", "-o", options, d.path)
	n.run(server.Start)
	d.server = server.Process
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait() // reports the signal
	})
	eventually(t, hangTimeout, d.path+" is mounted", func() bool {
		var found unix.Statfs_t
		n.run(func() error { return unix.Statfs(d.path, &found) })
		return found.Type == unix.FUSE_SUPER_MAGIC
	})
	return d
}

// link makes path a symbolic link to a name in the file system, unless path exists.
func (d *remoteDir) link(name, path string) {
	d.t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		d.t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(d.path, name), path); err != nil && !errors.Is(err, os.ErrExist) {
		d.t.Fatal(err)
	}
}

// hang makes every call on the file system wait.
func (d *remoteDir) hang() (end func()) {
	d.t.Helper()
	return suspendProcess(d.t, d.server.Pid)
}

// hangOutsidePageFault is hang, begun while a process waits for no mapped page. That wait stops all its goroutines at the
// next garbage collection, and its guard then ends it (docs/decisions/0002-guard-process.md).
func (d *remoteDir) hangOutsidePageFault(pid int) (end func()) {
	d.t.Helper()
	eventually(d.t, hangTimeout, "the hang begins outside a page fault", func() bool {
		end = d.hang()
		var waits string
		eventually(d.t, hangTimeout, "all threads sleep", func() bool {
			waits = threadWaits(pid)
			return !strings.Contains(waits, "running")
		})
		if strings.Contains(waits, "\n-1 ") {
			d.t.Logf("process %d waits for a page, the hang begins again", pid)
			end()
			return false
		}
		return true
	})
	return end
}

// threadWaits returns a line for each thread of a process: "running", or else the number of its system call, which is -1
// in a page fault.
func threadWaits(pid int) string {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", pid)) // the pattern is well formed
	waits := "\n"
	for _, file := range files {
		line, _ := os.ReadFile(file) // the thread may have ended
		waits += string(line)
	}
	return waits
}

// suspendProcess stops a process that the test has started, and its children.
func suspendProcess(t testing.TB, pid int) (resume func()) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	stopped := []int{pid}
	resume = endOnce(t, func() {
		for _, pid := range stopped {
			_ = syscall.Kill(pid, syscall.SIGCONT) // a child may have exited
		}
	})
	eventually(t, hangTimeout, fmt.Sprintf("process %d has stopped", pid), func() bool { return isStopped(pid) })
	for _, child := range childrenOf(t, pid) {
		stopped = append(stopped, child)
		_ = syscall.Kill(child, syscall.SIGSTOP)
	}
	return resume
}
