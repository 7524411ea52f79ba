package container

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// joinAttempts bounds how often a task tries again after it has met a keeper that was exiting.
const joinAttempts = 5

// join returns a lease on the task's container, and starts its keeper if there is none. self is the command line that
// leads to Exec.
func join(ctx context.Context, t *task, self []string) (lease *containerlink.Lease, err error) {
	for range joinAttempts {
		conn, keeperDir, failed := connect(ctx, t, self)
		if failed != nil {
			return nil, failed
		}
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		lease, err = containerlink.Join(conn, t.Request, os.Stderr)
		if !stop() || !errors.Is(err, containerlink.ErrGone) {
			break
		}
		if keeperDir == "" {
			continue
		}
		if said := tail(filepath.Join(keeperDir, "log")); said != "" {
			_ = os.RemoveAll(keeperDir) // the job's end removes the rest
			return nil, fmt.Errorf("start the container: %s; %s", said, userNamespaceRemedy)
		}
	}
	return lease, err
}

const userNamespaceRemedy = "the node must allow unprivileged user namespaces (docs/nodes.md#container-runtime)"

// errReported means that a task of the step has printed why the container cannot be created on this node.
var errReported = errors.New("the container was not created")

// connect returns a connection to the task's keeper and, if it has started that, the keeper's directory.
func connect(ctx context.Context, t *task, self []string) (conn *net.UnixConn, keeperDir string, err error) {
	if conn, err := containerlink.Dial(t.tmp, t.key()); err == nil {
		return conn, "", nil
	}
	dir := containerlink.Dir(t.tmp)
	unlock, err := lock(ctx, dir, t.key())
	if err != nil {
		return nil, "", fmt.Errorf("directory for the container: %w", err)
	}
	defer unlock()
	if conn, err := containerlink.Dial(t.tmp, t.key()); err == nil {
		return conn, "", nil
	}
	// The step's other tasks must not each wait for a registry's timeout in turn.
	failure := filepath.Join(dir, t.stepKey()+".failed")
	if _, err := os.Stat(failure); err == nil {
		return nil, "", errReported
	}
	conn, keeperDir, err = create(ctx, t, self)
	if err != nil && ctx.Err() == nil && t.stepSize() > 1 && t.variables["SLURM_STEP_ID"] != "" {
		fmt.Fprintln(os.Stderr, "rowel:", err) // before the exit of another task can end the step
		_ = os.WriteFile(failure, nil, 0o600)
		err = errReported
	}
	return conn, keeperDir, err
}

// lock waits for the lock with a name. All are ranges of one file, so that a job's steps leave no files behind.
func lock(ctx context.Context, dir, name string) (unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	part := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(crc32.ChecksumIEEE([]byte(name))), Len: 1}
	for backoff := retry.New(time.Millisecond, 50*time.Millisecond, retry.NoJitter); ; time.Sleep(backoff.Next()) {
		err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &part)
		if err == nil {
			return func() { _ = file.Close() }, nil
		}
		if err != unix.EAGAIN && err != unix.EACCES || ctx.Err() != nil {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", file.Name(), err), file.Close())
		}
	}
}

// create opens the image and starts a keeper for it. The image is opened here, because only outside the keeper's user
// namespace do files show their owners.
func create(ctx context.Context, t *task, self []string) (conn *net.UnixConn, dir string, err error) {
	if t.nameFlag == "exec" {
		return nil, "", notRunning(t.name)
	}
	c := &keeperConfig{Key: t.key(), Tmp: t.tmp, Name: t.name, Identity: currentIdentity()}
	c.StepName = t.variables["SLURM_JOB_ID"] + "." + cmp.Or(t.variables["SLURM_STEP_ID"], "batch")
	if c.Runtime, err = findRuntime(); err != nil {
		return nil, "", err
	}
	if c.Settings, err = containerenv.NodeSettings(); err != nil {
		return nil, "", err
	}
	stored, err := openStored(t, c.Settings)
	if err != nil {
		return nil, "", err
	}
	defer stored.close()
	environment := t.Environment
	if rank, _, _ := strings.Cut(t.variables["SLURM_GTIDS"], ","); rank != "" { // rank 0 shows a pull, and this task acts for all
		environment = append(slices.Clip(environment), "SLURM_PROCID="+rank)
	}
	err = stored.attach(ctx, c, imagestore.Request{
		Name: t.options[Image], Dir: t.Dir, Scratch: t.tmp, Environment: environment, Settings: c.Settings, Progress: os.Stderr,
	})
	if err != nil {
		return nil, "", err
	}
	defer c.Image.Close()
	if dir, err = os.MkdirTemp(containerlink.Dir(t.tmp), "keeper-"); err != nil {
		return nil, "", fmt.Errorf("directory for the container: %w", err)
	}
	if conn, err = startKeeper(t, c, dir, self, stored.lockFile()); err != nil {
		return nil, "", errors.Join(fmt.Errorf("start the container: %w", err), os.RemoveAll(dir))
	}
	return conn, dir, nil
}

func (c *keeperConfig) openImage(ctx context.Context, r imagestore.Request) (err error) {
	if r.Name == "" {
		return fmt.Errorf("container %q not found on this node: create it with --container-image", c.Name)
	}
	if c.ImageName, err = containerenv.ResolveImage(r.Name, r.Dir); err != nil {
		return err // without the name, which may have a password
	}
	if c.Image, err = imagestore.Open(ctx, r); err != nil {
		return fmt.Errorf("container image %s: %w", r.Name, err)
	}
	return nil
}

func notRunning(name string) error {
	return fmt.Errorf("container %q is not running on this node: remove :exec to start it", name)
}

// The keeper's descriptors.
const (
	listenerFD = 3 + iota
	programFD
	imageFD
	storedLockFD
	userNamespaceFD
)

// launchScript runs in a user namespace in which the user keeps their ID, and starts the keeper in another below it, in
// which they are root. Tasks enter one of the two. The shell exits, so the keeper becomes a child of the job's shim and
// gets none of a step's signals.
const launchScript = `"$0" --map-root-user --mount --propagation unchanged "$@" 7</proc/self/ns/user &`

// startKeeper returns the first connection to a new keeper.
func startKeeper(t *task, c *keeperConfig, dir string, self []string, storedLock *os.File) (conn *net.UnixConn, err error) {
	unshare := findProgram("unshare")
	if unshare == "" {
		return nil, errors.New("unshare not found: install util-linux on this node")
	}
	text, err := json.Marshal(c)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "keeper.json"), text, 0o600)
	}
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	program, err := os.OpenFile("/proc/self/exe", unix.O_PATH, 0)
	if err != nil {
		return nil, err
	}
	defer program.Close()
	socket, err := listen(t)
	if err != nil {
		return nil, err
	}
	defer socket.Close()
	if conn, err = containerlink.Dial(t.tmp, c.Key); err != nil {
		return nil, err
	}
	words := []string{"-c", launchScript, unshare, fmt.Sprint("/proc/self/fd/", programFD)}
	shell := exec.Command("/bin/sh", slices.Concat(words, self[1:], []string{"keeper"})...)
	shell.Dir, shell.Stderr, shell.ExtraFiles = dir, log, []*os.File{socket, program, c.Image.File, storedLock}
	shell.Env = []string{
		keeperVariable + "=" + dir, Image + "=" + c.ImageName, "PATH=" + os.Getenv("PATH") + ":" + systemPath,
		"LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH"),
		localsock.RecordVariable + "=" + t.variables[localsock.RecordVariable], // finds it if the shim is lost
	}
	shell.SysProcAttr = userNamespace(os.Getuid(), os.Getgid())
	shell.SysProcAttr.Setsid = true
	if err := onStepCPUs(t, shell.Run); err != nil {
		return nil, errors.Join(fmt.Errorf("%w; %s", err, userNamespaceRemedy), conn.Close())
	}
	return conn, nil
}

// userNamespace starts a process in a new user namespace, in which it has the given IDs.
func userNamespace(uid, gid int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: uid, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: gid, HostID: os.Getgid(), Size: 1}},
	}
}

func listen(t *task) (*os.File, error) {
	path := containerlink.Socket(t.tmp, t.key())
	_ = os.Remove(path) // of a keeper that was killed
	listener, err := localsock.Listen(path)
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	return listener.File()
}

// onStepCPUs calls start on a thread with the CPUs of the process that started the task, because a keeper serves all
// tasks.
func onStepCPUs(t *task, start func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var own, parents unix.CPUSet
	if t.variables["SLURM_STEP_ID"] != "" && unix.SchedGetaffinity(0, &own) == nil &&
		unix.SchedGetaffinity(os.Getppid(), &parents) == nil && unix.SchedSetaffinity(0, &parents) == nil {
		defer func() { _ = unix.SchedSetaffinity(0, &own) }()
	}
	return start()
}

// tail returns the end of a program's log as one line.
func tail(path string) string {
	text, _ := os.ReadFile(path)
	return oneLine(text[max(0, len(text)-600):])
}
