// Package cgroup puts each job in its own cgroup, v1 or v2. It limits memory, CPUs and processes, and detects
// out-of-memory kills. A process joins the cgroup before it executes anything, so none escapes.
//
// A job's shim creates and removes the cgroup. The agent probes which controllers are available, and removes
// the cgroups of dead shims. Finding and killing a job's processes does not depend on cgroups.
//
// The package writes the kernel's files itself. rowel-lite links it, and the D-Bus and eBPF packages that cgroup
// libraries import would slow down the start of every command.
package cgroup

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/retry"
)

// Limits of one job. A zero limits nothing.
type Limits struct {
	MemoryMiB uint64
	CPUs      string // a list such as "0-3,8"
	Processes uint64 // and threads

	DeniedDevices string // character devices that cannot be opened, such as "195:0,195:1"
}

// minMemoryMiB is the least limit that is set: below it not even a shell starts.
const minMemoryMiB = 32

// controllers are what Limits needs, by the kernel's names.
var controllers = []string{"memory", "cpuset", "pids"}

// Host is a machine on which groups can be made, one at a time. Its methods are for one
// goroutine.
type Host struct {
	hierarchy hierarchy
	prefix    string // of the names of its groups
}

// hierarchy is a version of control groups.
type hierarchy interface {
	active() []string // of controllers, those that it has
	create(name string, limits Limits) (group, error)
	names() ([]string, error)
	drop(name string) error // what another process has made
	close() error
}

type group interface {
	// start calls fork so that the process which that starts with attr is in the group.
	start(attr *syscall.SysProcAttr, fork func() error) error
	add(pid int) error
	procsFile() string
	setCPUs(list string) error
	outOfMemory() bool
	memory() uint64
	remove() error
}

// Open returns the groups of the owner of a spool directory. The error says that this
// machine has none.
func Open(spoolDir string) (*Host, error) {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(spoolDir))
	h := &Host{prefix: fmt.Sprintf("rowel-%016x-", hash.Sum64())}
	var err error
	if onlyUnified() {
		h.hierarchy, err = openUnified(unifiedMount)
	} else {
		h.hierarchy, err = openLegacy()
	}
	return h, err
}

// Probe tries to make a group as the owner of a spool directory. It returns nil if it cannot, and in words the limits
// that are not enforced, if any.
func Probe(spoolDir string) (host *Host, lack string) {
	host, err := Open(spoolDir)
	if err == nil {
		err = host.Try()
	}
	if err != nil {
		return nil, fmt.Sprintf("memory, CPU and process limits of jobs are not enforced: %v", err)
	}
	if missing := host.Lacks(); len(missing) > 0 {
		lack = "job limits are not enforced for these missing cgroup controllers: " + strings.Join(missing, ", ")
	}
	return host, lack
}

// Try makes a group and removes it. The error says why this process cannot.
func (h *Host) Try() error { return h.TryLimits(Limits{}) }

// TryLimits is Try for a group with these limits.
func (h *Host) TryLimits(limits Limits) error {
	trial, err := h.Create("trial", limits)
	if err != nil {
		return err
	}
	return errors.Join(trial.Remove(), h.Close())
}

// Close removes what Remove has kept for the next group.
func (h *Host) Close() error { return patiently(h.hierarchy.close) }

// Lacks returns the controllers that the machine does not offer: what they would limit is
// not limited.
func (h *Host) Lacks() []string {
	active := h.hierarchy.active()
	return slices.DeleteFunc(slices.Clone(controllers), func(c string) bool { return slices.Contains(active, c) })
}

// Group is the control group of one job.
type Group struct{ group group }

// Create makes a group. Limits whose controller is missing are left out.
func (h *Host) Create(name string, limits Limits) (*Group, error) {
	if limits.MemoryMiB > 0 {
		limits.MemoryMiB = max(limits.MemoryMiB, minMemoryMiB)
	}
	g, err := h.hierarchy.create(h.prefix+name, limits)
	if err != nil {
		return nil, fmt.Errorf("create cgroup: %w", err)
	}
	return &Group{g}, nil
}

// Sweep removes the groups that are not held. Their processes must be dead.
func (h *Host) Sweep(held func(name string) bool) error {
	names, err := h.hierarchy.names()
	if err != nil {
		return fmt.Errorf("list cgroups: %w", err)
	}
	var problems []error
	for _, full := range names {
		name, ours := strings.CutPrefix(full, h.prefix)
		if !ours || held(name) {
			continue
		}
		problems = append(problems, patiently(func() error { return h.hierarchy.drop(full) }))
	}
	return errors.Join(problems...)
}

// Start calls fork, which must start a process with attr from the goroutine that it is
// called in: that process is in the group from its start.
func (g *Group) Start(attr *syscall.SysProcAttr, fork func() error) error {
	return g.group.start(attr, fork)
}

// StartOnThread is Start for a fork that must run on the caller's thread, which is locked and not the main one.
func (g *Group) StartOnThread(attr *syscall.SysProcAttr, fork func() error) error {
	legacy, isLegacy := g.group.(*legacyGroup)
	if !isLegacy {
		return g.group.start(attr, fork)
	}
	thread := unix.Gettid()
	err := legacy.dirs.join("tasks", thread)
	if err == nil {
		err = fork()
	}
	_ = legacy.parent.dirs("").join("tasks", thread) // otherwise the thread leaves the group when it ends
	return err
}

// Add moves a running process into the group, without its present children.
func (g *Group) Add(pid int) error { return g.group.add(pid) }

// ProcsFile returns the path of the kernel's list of the group's processes. It may include the group's creator.
func (g *Group) ProcsFile() string { return g.group.procsFile() }

// SetCPUs moves the group's processes to other CPUs. The kernel may reset their affinity.
func (g *Group) SetCPUs(list string) error { return g.group.setCPUs(list) }

// OutOfMemory reports whether the kernel has killed a process of the group because the
// group had used up its memory.
func (g *Group) OutOfMemory() bool { return g.group.outOfMemory() }

// Memory returns how many bytes the group's processes hold together at the moment, files aside
// that the kernel keeps for them; 0 if nobody counts.
func (g *Group) Memory() uint64 { return g.group.memory() }

// Remove removes the group, whose processes must be dead.
func (g *Group) Remove() error { return patiently(g.group.remove) }

// figure returns the number that follows a key in a file of a group, 0 if there is none.
func figure(dir, file, key string) uint64 {
	// Not by os.ReadFile, which takes twice as many system calls: this is read for every job.
	fd, err := unix.Open(filepath.Join(dir, file), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	text := make([]byte, 8192) // the kernel gives all that such a file has at once, and it has less
	text[0] = '\n'
	n, _ := unix.Read(fd, text[1:])
	_, rest, _ := bytes.Cut(text[:1+max(n, 0)], []byte("\n"+key))
	number, _, _ := bytes.Cut(rest, []byte("\n"))
	value, _ := strconv.ParseUint(string(number), 10, 64)
	return value
}

// removePatience is how long the kernel may take to see that a group is empty.
const removePatience = time.Second

func patiently(remove func() error) error {
	late := time.Now().Add(removePatience)
	backoff := retry.New(time.Millisecond, removePatience, retry.NoJitter)
	for {
		err := remove()
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if time.Now().After(late) {
			return fmt.Errorf("remove cgroup: %w", err)
		}
		time.Sleep(backoff.Next())
	}
}
