package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	unifiedMount  = "/sys/fs/cgroup"
	unifiedParent = "rowel"

	// delegatedCgroup is the cgroup of deploy/systemd/rowel-jobs.service, relative to the mount.
	delegatedCgroup = "system.slice/rowel-jobs.service"
)

// unified is version 2: one tree. A group there cannot have both processes and limited
// children, so jobs do not go beneath the agent's own but into a group of all jobs, which
// stays when the agent is restarted. That group is in the cgroup that systemd has delegated or, without one, in the root.
type unified struct {
	mount       string
	root        string   // of the group of all jobs: the mount, or the delegated cgroup
	controllers []string // of root
}

func openUnified(mount string) (*unified, error) {
	u := &unified{mount: mount}
	return u, u.findRoot()
}

// roots returns the directories that can hold the group of all jobs, the preferred one first.
func (u *unified) roots() []string { return []string{filepath.Join(u.mount, delegatedCgroup), u.mount} }

// findRoot runs for every job, because the delegating unit may have started or stopped since the last one.
func (u *unified) findRoot() (err error) {
	for _, root := range u.roots() {
		var text []byte
		if text, err = os.ReadFile(filepath.Join(root, "cgroup.controllers")); err == nil {
			u.root, u.controllers = root, strings.Fields(string(text))
			return nil
		}
	}
	return fmt.Errorf("cgroups are not available: %w", err)
}

func (u *unified) active() []string { return u.controllers }

func (u *unified) dir(name string) string { return filepath.Join(u.root, unifiedParent, name) }

func (u *unified) create(name string, limits Limits) (group, error) {
	if err := u.findRoot(); err != nil {
		return nil, err
	}
	g := &unifiedGroup{u.mount, u.dir(name)}
	if err := os.MkdirAll(g.dir, 0o755); err != nil {
		return nil, err
	}
	err := u.limit(g.dir, limits)
	if err == nil {
		err = g.deny(limits.DeniedDevices)
	}
	if err != nil {
		return nil, errors.Join(err, g.remove())
	}
	return g, nil
}

// limit enables controllers even where they limit nothing, so that the first group shows whether they can be used.
func (u *unified) limit(dir string, limits Limits) error {
	var enable []string
	var settings []setting
	if slices.Contains(u.controllers, "cpuset") && slices.Contains(u.controllers, "cpu") {
		if enable = append(enable, "+cpu"); limits.CPUs != "" {
			enable, settings = append(enable, "+cpuset"), append(settings, setting{dir, "cpuset.cpus", limits.CPUs})
		}
	}
	if slices.Contains(u.controllers, "memory") {
		if enable = append(enable, "+memory"); limits.MemoryMiB > 0 {
			if _, err := os.Stat("/proc/swaps"); err == nil {
				settings = append(settings, setting{dir, "memory.swap.max", "0"})
			}
			settings = append(settings, setting{dir, "memory.max", decimal(limits.MemoryMiB << 20)})
		}
	}
	if slices.Contains(u.controllers, "pids") {
		if enable = append(enable, "+pids"); limits.Processes > 0 {
			settings = append(settings, setting{dir, "pids.max", decimal(limits.Processes)})
		}
	}
	list := strings.Join(enable, " ")
	_ = apply(setting{u.root, "cgroup.subtree_control", list}) // harmless if they are enabled there already
	if err := apply(setting{u.dir(""), "cgroup.subtree_control", list}); err != nil {
		return fmt.Errorf("enable the controllers %s: %w", list, err)
	}
	return apply(settings...)
}

// drop and names cover all roots, because jobs outlive the change from one to the other.
func (u *unified) drop(name string) (err error) {
	for _, root := range u.roots() {
		err = cmp.Or(removeTree(filepath.Join(root, unifiedParent, name)), err)
	}
	return err
}

func (u *unified) names() (names []string, _ error) {
	for _, root := range u.roots() {
		found, err := children(filepath.Join(root, unifiedParent))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		names = append(names, found...)
	}
	return names, nil
}

// close removes the group of all jobs from the mount, once a delegated one has replaced it.
func (u *unified) close() error {
	if u.root != u.mount {
		_ = unix.Rmdir(filepath.Join(u.mount, unifiedParent)) // fails while it has jobs
	}
	return nil
}

type unifiedGroup struct{ mount, dir string }

// start has the kernel put the process into the group as it makes it (clone3).
func (g *unifiedGroup) start(attr *syscall.SysProcAttr, fork func() error) error {
	if !canCloneInto() {
		return g.forkInside(fork)
	}
	fd, err := unix.Open(g.dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("cgroup: %w", &os.PathError{Op: "open", Path: g.dir, Err: err})
	}
	defer unix.Close(fd)
	attr.UseCgroupFD, attr.CgroupFD = true, fd
	return fork()
}

func (g *unifiedGroup) add(pid int) error { return writeNumber(g.dir, "cgroup.procs", uint64(pid)) }

func (g *unifiedGroup) procsFile() string { return filepath.Join(g.dir, "cgroup.procs") }

func (g *unifiedGroup) setCPUs(list string) error {
	path := filepath.Join(g.dir, "cpuset.cpus")
	if _, err := os.Stat(path); err != nil {
		return nil // no cpuset controller
	}
	return os.WriteFile(path, []byte(list), 0)
}

func (g *unifiedGroup) outOfMemory() bool { return figure(g.dir, "memory.events", "oom_kill ") > 0 }

func (g *unifiedGroup) memory() uint64 { return figure(g.dir, "memory.stat", "anon ") }

func (g *unifiedGroup) remove() error { return removeTree(g.dir) }
