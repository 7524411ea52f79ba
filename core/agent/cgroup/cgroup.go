// Package cgroup puts each job in its own cgroup, v1 or v2. It limits memory, CPUs and processes, and detects
// out-of-memory kills. A process joins the cgroup before it executes anything, so none escapes.
//
// A job's shim creates a new cgroup for each attempt, and removes it. The agent probes which controllers are available,
// and clears the cgroups that shims have left.
//
// The package writes the kernel's files itself. rowel-lite links it, and the D-Bus and eBPF packages that cgroup
// libraries import would slow down the start of every command.
package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Limits of one job. A zero limits nothing.
type Limits struct {
	MemoryMiB uint64
	CPUs      string // a list such as "0-3,8"
	Processes uint64 // and threads

	DeniedDevices string // character devices that cannot be opened, such as "195:0,195:1"
}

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
	create(name string, limits Limits) (*group, error)
	names() ([]string, error)
	find(name string) []cgroupfs.Job // where another process may have made it
	close()
}

// Open returns the groups of the owner of a spool directory. The error says that this
// machine has none.
func Open(spoolDir string) (*Host, error) {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(spoolDir))
	h := &Host{prefix: fmt.Sprintf("%s%016x-", cgroupfs.JobPrefix, hash.Sum64())}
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
	const name = "trial"
	_ = h.clear(h.prefix + name) // of an agent that was killed here; Create reports one that stays
	trial, err := h.Create(name, limits)
	if err != nil {
		return err
	}
	return errors.Join(trial.Remove(), h.Close())
}

// Close removes a parent of groups that is no longer used.
func (h *Host) Close() error {
	h.hierarchy.close()
	return nil
}

// Lacks returns the controllers that the machine does not offer: what they would limit is
// not limited.
func (h *Host) Lacks() []string {
	active := h.hierarchy.active()
	return slices.DeleteFunc(slices.Clone(controllers), func(c string) bool { return slices.Contains(active, c) })
}

// Group is the control group of one job.
type Group struct{ *group }

type group struct {
	dirs  map[string]string // see Dirs
	mount string            // of version 2
}

func (g *group) job() cgroupfs.Job { return cgroupfs.JobAt(g.dirs) }

// Create makes a group, which must not exist. Limits whose controller is missing are left out.
func (h *Host) Create(name string, limits Limits) (*Group, error) {
	g, err := h.hierarchy.create(h.prefix+name, limits)
	if err != nil {
		return nil, fmt.Errorf("create cgroup: %w", err)
	}
	return &Group{g}, nil
}

// Sweep kills the processes of the groups that are not held, and removes these. It calls held after it has listed them.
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
		problems = append(problems, h.clear(full))
	}
	return errors.Join(problems...)
}

func (h *Host) clear(name string) (err error) {
	for _, job := range h.hierarchy.find(name) {
		err = errors.Join(err, clearJob(job))
	}
	return err
}

func clearJob(job cgroupfs.Job) error {
	return patiently(func() error {
		_, err := job.Clear()
		return err
	})
}

// Dirs returns the group's directories by controller. Version 2 has one, for the controller "".
func (g *Group) Dirs() map[string]string { return maps.Clone(g.dirs) }

// Add moves a running process into the group, without its present children.
func (g *Group) Add(pid int) error { return g.job().Admit(g.job().Main(), pid) }

// ProcsFile returns the path of the kernel's list of the processes that were started in the group or added to it.
func (g *Group) ProcsFile() string { return g.job().Main().ProcsFile() }

// SetCPUs moves the group's processes to other CPUs. The kernel may reset their affinity.
func (g *Group) SetCPUs(list string) error {
	dir := cmp.Or(g.dirs[""], g.dirs["cpuset"])
	if _, err := os.Stat(dir + "/cpuset.cpus"); err != nil {
		return nil // no cpuset controller
	}
	return apply(setting{dir, "cpuset.cpus", list})
}

// OutOfMemory reports whether the kernel has killed a process of the group for lack of memory.
func (g *Group) OutOfMemory() bool { return g.job().OOMKills() > 0 }

// Memory returns the bytes of anonymous and shared memory that the group's processes hold together; 0 without that controller.
func (g *Group) Memory() uint64 { return g.job().Memory().Held }

// Remove kills the group's processes, and removes it.
func (g *Group) Remove() error { return clearJob(g.job()) }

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
