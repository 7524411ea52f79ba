package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
)

// instance is a container that the runtime has created on a keeper's root file system. It has no process of its own:
// the keeper holds its namespaces open. The keeper's mutex guards it.
type instance struct {
	plan       *plan
	key        string
	bundle     string
	namespaces []*os.File // the mount namespace first
	root       *os.File   // its root directory, with its mounts
	mountID    string     // the link of that namespace in /proc

	active  int // tasks with a lease
	initPID int // of the runtime's process, which may still be dying
	lastPID int // of a process that was found in it

	// Of the step that runs in it.
	asRoot  bool
	options containerenv.Options
}

// findRuntime returns the node's OCI runtime. crun refuses to run where cgroup v1 and v2 are both mounted.
func findRuntime() (string, error) {
	runtimes := []string{"runc", "crun"}
	var groups unix.Statfs_t
	if err := unix.Statfs("/sys/fs/cgroup", &groups); err == nil && groups.Type == unix.CGROUP2_SUPER_MAGIC {
		slices.Reverse(runtimes)
	}
	if path := findProgram(runtimes...); path != "" {
		return path, nil
	}
	return "", fmt.Errorf("this node has no OCI runtime: install %s", strings.Join(runtimes, " or "))
}

func (k *keeper) createInstance(ctx context.Context, t *task, p *plan) (_ *instance, err error) {
	i := &instance{plan: p}
	if i.bundle, err = os.MkdirTemp(k.dir, "container-"); err != nil {
		return nil, fmt.Errorf("directory for the container: %w", err)
	}
	defer func() {
		if err != nil {
			i.close()
		}
	}()
	spec, err := k.specOf(p, i.bundle)
	if err != nil {
		return nil, err
	}
	for _, m := range spec.Mounts {
		if _, err := os.Lstat(p.Path + m.Destination); !p.Shared && errors.Is(err, fs.ErrNotExist) {
			k.root.mountPoints = append(k.root.mountPoints, m.Destination)
		}
	}
	text, err := json.Marshal(spec)
	if err == nil {
		err = os.WriteFile(filepath.Join(i.bundle, "config.json"), text, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("configuration of the container: %w", err)
	}
	// runc would make a cgroup beside the job's, where it may. Programs in the container have no use for writing either.
	readOnly := unix.MountSetattr(unix.AT_FDCWD, "/sys/fs/cgroup", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
	if readOnly != nil { // before Linux 5.12
		defer func() { _ = k.runRuntime(context.WithoutCancel(ctx), i, "delete", "--force") }()
	}
	pidFile := filepath.Join(i.bundle, "pid")
	err = k.runRuntime(ctx, i, "create", "--no-new-keyring", "--bundle", i.bundle, "--pid-file", pidFile)
	said := tail(filepath.Join(i.bundle, "output"))
	if err != nil {
		return nil, fmt.Errorf("create the container: %s: %w: %s", filepath.Base(k.Runtime), err, said)
	}
	if said != "" {
		fmt.Fprintln(t.notes, said)
	}
	pid, err := strconv.Atoi(tail(pidFile))
	if err != nil || pid <= 0 {
		return nil, fmt.Errorf("create the container: %s wrote no process ID", filepath.Base(k.Runtime))
	}
	i.initPID = pid
	defer func() { _ = unix.Kill(pid, unix.SIGKILL) }() // it waits to be started
	i.mountID, _ = os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", pid))
	for _, name := range append([]string{"mnt"}, p.Unshare...) {
		namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", pid, name))
		if err != nil {
			return nil, fmt.Errorf("enter the container: %w", err)
		}
		i.namespaces = append(i.namespaces, namespace)
	}
	if i.root, err = os.OpenFile(fmt.Sprintf("/proc/%d/root", pid), unix.O_PATH, 0); err != nil {
		return nil, fmt.Errorf("enter the container: %w", err)
	}
	return i, nil
}

func (i *instance) hasDir(name string) bool {
	root := fmt.Sprint("/proc/self/fd/", i.root.Fd())
	name, unresolved := resolve(root, name)
	info, err := os.Stat(root + name)
	return unresolved == nil && err == nil && info.IsDir()
}

// runRuntime runs a command of the runtime on an instance. Its messages are in the bundle's file "output".
func (k *keeper) runRuntime(ctx context.Context, i *instance, command ...string) error {
	output, err := os.OpenFile(filepath.Join(i.bundle, "output"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer output.Close()
	words := []string{"--root", filepath.Join(i.bundle, "state")}
	if filepath.Base(k.Runtime) == "crun" {
		words = append(words, "--cgroup-manager=disabled") // the job has its cgroup
	} else {
		words = append(words, "--rootless=true", "--log", filepath.Join(i.bundle, "log")) // its warnings; errors are printed too
	}
	runtime := exec.CommandContext(ctx, k.Runtime, slices.Concat(words, command, []string{filepath.Base(i.bundle)})...)
	runtime.Stdout, runtime.Stderr = output, output
	runtime.SysProcAttr = &unix.SysProcAttr{Setpgid: true}
	runtime.Cancel = func() error { return unix.Kill(-runtime.Process.Pid, unix.SIGKILL) } // with its hooks
	return runtime.Run()
}

// hasProcesses reports whether a process is in the container, such as one that a task has left in the background.
func (i *instance) hasProcesses() bool {
	inside := func(pid int) bool {
		id, err := os.Readlink("/proc/" + strconv.Itoa(pid) + "/ns/mnt")
		return err == nil && id == i.mountID
	}
	if inside(i.lastPID) {
		return true
	}
	for _, process := range procfs.Living() {
		if process.PID != i.initPID && inside(process.PID) {
			i.lastPID = process.PID
			return true
		}
	}
	return false
}

func (i *instance) close() {
	containerlink.CloseAll(append(i.namespaces, i.root))
	_ = os.RemoveAll(i.bundle) // the job's end removes the rest
}
