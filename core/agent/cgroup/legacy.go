package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// legacy is version 1: a tree for each controller. Groups are made beneath this process's
// own, so that what limits the agent limits its jobs.
//
// A new group is cheap, but to move a thread into it the kernel holds up every fork of the
// machine for some milliseconds. So the last group is used for the next job, unless
// something of the last job's is still counted in it.
type legacy struct {
	controllers []string   // in use
	own         legacyDirs // of this process
	swap        bool       // swap can be limited as well
	cpus        string     // all that its groups may have

	spare *legacyGroup // nil: none
}

// cleanBytes is how much of a job may be left in a group that is used again: what the
// kernel keeps for each CPU, not files.
const cleanBytes = 16 << 20

// maxPIDs is more processes than the kernel can have.
const maxPIDs = 1 << 22

// legacyDirs holds the directories of one cgroup, by controller.
type legacyDirs map[string]string

// join writes the ID of a process or thread to a file in each directory.
func (dirs legacyDirs) join(file string, id int) error {
	if id <= 0 { // 0 would move the caller
		return fmt.Errorf("invalid process ID %d", id)
	}
	for _, dir := range dirs {
		if err := writeNumber(dir, file, uint64(id)); err != nil {
			return err
		}
	}
	return nil
}

func (dirs legacyDirs) create() error {
	for _, dir := range dirs {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	cpuset := dirs["cpuset"]
	if cpuset == "" {
		return nil
	}
	nodes, err := os.ReadFile(filepath.Join(filepath.Dir(cpuset), "cpuset.mems"))
	if err != nil {
		return err
	}
	return apply(setting{cpuset, "cpuset.mems", string(nodes)}) // a new cpuset has no memory nodes
}

func (dirs legacyDirs) remove() (err error) {
	for _, dir := range dirs {
		err = cmp.Or(removeTree(dir), err)
	}
	return err
}

func openLegacy() (*legacy, error) {
	own, err := ownLegacyDirs("pids", "cpuset", "memory", "devices")
	if err != nil {
		return nil, fmt.Errorf("cgroups are not available: %w", err)
	}
	l := &legacy{own: own}
	l.controllers = slices.DeleteFunc(slices.Clone(controllers), func(c string) bool { return own[c] == "" })
	if len(l.controllers) == 0 {
		return nil, fmt.Errorf("cgroups are not available: none of the controllers %v is mounted", controllers)
	}
	if dir := own["memory"]; dir != "" {
		_, err := os.Stat(filepath.Join(dir, "memory.memsw.limit_in_bytes"))
		l.swap = err == nil
	}
	if dir := own["cpuset"]; dir != "" {
		cpus, err := os.ReadFile(filepath.Join(dir, "cpuset.effective_cpus"))
		if err != nil {
			return nil, fmt.Errorf("find own cgroup: %w", err)
		}
		l.cpus = strings.TrimSpace(string(cpus))
	}
	return l, nil
}

// dirs returns the directories of the group with a name or, without one, of this process's own.
func (l *legacy) dirs(name string) legacyDirs {
	dirs := legacyDirs{}
	for _, controller := range l.controllers {
		dirs[controller] = filepath.Join(l.own[controller], name)
	}
	return dirs
}

func (l *legacy) active() []string { return l.controllers }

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
		if err := patiently(g.discard); err != nil {
			return nil, err
		}
	}
	g := &legacyGroup{parent: l, dirs: l.dirs(name)}
	err := g.dirs.create()
	if err == nil {
		err = g.limit(limits)
	}
	if err == nil {
		g.launcher, err = newLauncher(g.dirs, l.dirs(""))
	}
	if err != nil {
		return nil, errors.Join(err, g.dirs.remove())
	}
	return g, nil
}

func (l *legacy) drop(name string) error { return l.dirs(name).remove() }

func (l *legacy) names() (names []string, err error) {
	_ = l.useDevices() // where it is unusable, no group was made in it
	for _, dir := range l.dirs("") {
		found, err := children(dir)
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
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
	*launcher
	parent *legacy
	dirs   legacyDirs
	limits *Limits
	denied []device
	killed uint64 // by earlier jobs' lack of memory
}

// limit sets the limits for the next job.
func (g *legacyGroup) limit(limits Limits) error {
	if g.limits != nil && *g.limits == limits {
		return nil
	}
	const unlimited = "-1"
	memory, swapDir := unlimited, ""
	if limits.MemoryMiB > 0 {
		memory = decimal(limits.MemoryMiB << 20)
	}
	if g.parent.swap {
		swapDir = g.dirs["memory"]
	}
	if err := apply(
		setting{g.dirs["pids"], "pids.max", decimal(min(cmp.Or(limits.Processes, maxPIDs), maxPIDs))},
		setting{g.dirs["cpuset"], "cpuset.cpus", cmp.Or(limits.CPUs, g.parent.cpus)},
		setting{swapDir, "memory.memsw.limit_in_bytes", unlimited}, // memory and swap together: never below memory alone
		setting{g.dirs["memory"], "memory.limit_in_bytes", memory},
		setting{swapDir, "memory.memsw.limit_in_bytes", memory},
	); err != nil {
		return err
	}
	if err := g.deny(limits.DeniedDevices); err != nil {
		return err
	}
	g.limits = &limits
	return nil
}

func (g *legacyGroup) add(pid int) error { return g.dirs.join("cgroup.procs", pid) }

func (g *legacyGroup) procsFile() string {
	return filepath.Join(cmp.Or(g.dirs["pids"], g.dirs["cpuset"], g.dirs["memory"]), "cgroup.procs")
}

func (g *legacyGroup) setCPUs(list string) error {
	g.limits = nil
	return apply(setting{g.dirs["cpuset"], "cpuset.cpus", list})
}

// outOfMemory is asked once a job, when that is over.
func (g *legacyGroup) outOfMemory() bool {
	before := g.killed
	g.killed = figure(g.dirs["memory"], "memory.oom_control", "oom_kill ")
	return g.killed > before
}

func (g *legacyGroup) memory() uint64 { return figure(g.dirs["memory"], "memory.stat", "total_rss ") }

func (g *legacyGroup) remove() error {
	if g.parent.spare == nil && figure(g.dirs["memory"], "memory.usage_in_bytes", "") < cleanBytes {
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
	return g.dirs.remove()
}
