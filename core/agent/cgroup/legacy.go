package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containerd/cgroups/v3/cgroup1"
	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// legacy is version 1: a tree for each controller. Groups are made beneath this process's
// own, so that what limits the agent limits its jobs.
//
// A new group is cheap, but to move a thread into it the kernel holds up every fork of the
// machine for some milliseconds. So the last group is used for the next job, unless
// something of the last job's is still counted in it.
type legacy struct {
	subsystems []cgroup1.Subsystem
	own        cgroup1.Path
	swap       bool   // swap can be limited as well
	cpus       string // all that its groups may have

	spare *legacyGroup // nil: none
}

// cleanBytes is how much of a job may be left in a group that is used again: what the
// kernel keeps for each CPU, not files.
const cleanBytes = 16 << 20

// maxPIDs is more processes than the kernel can have.
const maxPIDs = 1 << 22

// placed is what every subsystem of cgroup1 is too.
type placed interface{ Path(string) string }

func openLegacy() (*legacy, error) {
	all, err := cgroup1.Default()
	if err != nil {
		return nil, fmt.Errorf("cgroups are not available: %w", err)
	}
	l := &legacy{own: cgroup1.NestedPath("")}
	for _, s := range all {
		if slices.Contains(controllers, string(s.Name())) {
			l.subsystems = append(l.subsystems, s)
		}
	}
	if len(l.subsystems) == 0 {
		return nil, fmt.Errorf("none of the cgroup controllers %v is mounted", controllers)
	}
	if dir, err := l.dir(cgroup1.Memory); err == nil {
		_, err := os.Stat(filepath.Join(dir, "memory.memsw.limit_in_bytes"))
		l.swap = err == nil
	}
	if dir, err := l.dir(cgroup1.Cpuset); err == nil {
		cpus, err := os.ReadFile(filepath.Join(dir, "cpuset.effective_cpus"))
		if err != nil {
			return nil, fmt.Errorf("find own cgroup: %w", err)
		}
		l.cpus = strings.TrimSpace(string(cpus))
	}
	return l, nil
}

// dir returns where a controller's groups are made.
func (l *legacy) dir(controller cgroup1.Name) (string, error) {
	for _, s := range l.subsystems {
		if s.Name() == controller {
			own, err := l.own(controller)
			return s.(placed).Path(own), err
		}
	}
	return "", fs.ErrNotExist
}

func (l *legacy) active() (names []string) {
	for _, s := range l.subsystems {
		names = append(names, string(s.Name()))
	}
	return names
}

func (l *legacy) hierarchy() ([]cgroup1.Subsystem, error) { return l.subsystems, nil }

func (l *legacy) path(name string) cgroup1.Path {
	return func(controller cgroup1.Name) (string, error) {
		own, err := l.own(controller)
		return filepath.Join(own, name), err
	}
}

func (l *legacy) create(name string, limits Limits) (group, error) {
	if limits.DeniedDevices != "" {
		if err := l.useDevices(); err != nil {
			return nil, err
		}
	}
	if g := l.spare; g != nil {
		l.spare = nil
		if err := g.limit(limits); err == nil {
			return g, nil
		}
		if err := g.discard(); err != nil {
			return nil, err
		}
	}
	made, err := cgroup1.New(l.path(name), &specs.LinuxResources{}, cgroup1.WithHierarchy(l.hierarchy))
	if err != nil {
		return nil, errors.Join(err, l.drop(name))
	}
	g := &legacyGroup{Cgroup: made, parent: l, name: name}
	if g.dir, err = l.dir(cgroup1.Memory); err == nil {
		g.dir = filepath.Join(g.dir, name)
	}
	if err := g.limit(limits); err != nil {
		return nil, errors.Join(err, made.Delete())
	}
	home, err := cgroup1.Load(l.own, cgroup1.WithHierarchy(l.hierarchy))
	if err == nil {
		g.launcher, err = newLauncher(made, home)
	}
	if err != nil {
		return nil, errors.Join(err, made.Delete())
	}
	return g, nil
}

func (l *legacy) drop(name string) error {
	found, err := cgroup1.Load(l.path(name), cgroup1.WithHierarchy(l.hierarchy))
	if errors.Is(err, cgroup1.ErrCgroupDeleted) {
		return nil
	}
	if err != nil {
		return err
	}
	return found.Delete()
}

func (l *legacy) names() (names []string, err error) {
	_ = l.useDevices() // where it is unusable, no group was made in it
	for _, s := range l.subsystems {
		dir, err := l.dir(s.Name())
		if err != nil {
			return nil, err
		}
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if entry.IsDir() && !slices.Contains(names, entry.Name()) {
				names = append(names, entry.Name())
			}
		}
	}
	return names, nil
}

func (l *legacy) close() error {
	if l.spare == nil {
		return nil
	}
	if err := l.spare.discard(); err != nil {
		return err
	}
	l.spare = nil
	return nil
}

type legacyGroup struct {
	cgroup1.Cgroup
	*launcher
	parent *legacy
	name   string
	dir    string // in the tree of the memory controller
	limits *Limits
	denied string // devices
	killed uint64 // by earlier jobs' lack of memory
}

// limit sets the limits for the next job.
func (g *legacyGroup) limit(limits Limits) error {
	if g.limits != nil && *g.limits == limits {
		return nil
	}
	memory, most := int64(-1), int64(maxPIDs)
	if limits.MemoryMiB > 0 {
		memory = int64(limits.MemoryMiB) << 20
	}
	if limits.Processes > 0 {
		most = min(most, int64(limits.Processes))
	}
	cpus := limits.CPUs
	if cpus == "" {
		cpus = g.parent.cpus
	}
	steps := []*specs.LinuxResources{{
		Memory: &specs.LinuxMemory{Limit: &memory}, CPU: &specs.LinuxCPU{Cpus: cpus}, Pids: &specs.LinuxPids{Limit: &most},
	}}
	if g.parent.swap { // of memory and swap together; never below that of memory alone
		none := int64(-1)
		steps = []*specs.LinuxResources{{Memory: &specs.LinuxMemory{Swap: &none}}, steps[0], {Memory: &specs.LinuxMemory{Swap: &memory}}}
	}
	for _, resources := range steps {
		if err := g.Update(resources); err != nil {
			return err
		}
	}
	if err := g.deny(limits.DeniedDevices); err != nil {
		return err
	}
	g.limits = &limits
	return nil
}

func (g *legacyGroup) add(pid int) error { return g.Add(cgroup1.Process{Pid: pid}) }

func (g *legacyGroup) procsFile() string {
	dir, _ := g.parent.dir(g.Subsystems()[0].Name()) // the group was made there
	return filepath.Join(dir, g.name, "cgroup.procs")
}

func (g *legacyGroup) setCPUs(list string) error {
	g.limits = nil
	return g.Update(&specs.LinuxResources{CPU: &specs.LinuxCPU{Cpus: list}})
}

// outOfMemory is asked once a job, when that is over.
func (g *legacyGroup) outOfMemory() bool {
	before := g.killed
	g.killed = figure(g.dir, "memory.oom_control", "oom_kill ")
	return g.killed > before
}

func (g *legacyGroup) memory() uint64 { return figure(g.dir, "memory.stat", "total_rss ") }

func (g *legacyGroup) remove() error {
	if g.parent.spare == nil && figure(g.dir, "memory.usage_in_bytes", "") < cleanBytes {
		g.parent.spare = g
		return nil
	}
	return g.discard()
}

// discard may be called again until it succeeds.
func (g *legacyGroup) discard() error {
	if g.launcher != nil {
		err := g.launcher.close()
		g.launcher = nil
		if err != nil {
			return err
		}
	}
	return g.Delete()
}
