package cgroup

import (
	"errors"
	"fmt"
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
)

// unified is version 2: one tree. A group there cannot have both processes and limited
// children, so jobs do not go beneath the agent's own but into a group of all jobs, which
// stays when the agent is restarted.
type unified struct {
	mount       string
	controllers []string
}

func openUnified(mount string) (*unified, error) {
	text, err := os.ReadFile(filepath.Join(mount, "cgroup.controllers"))
	if err != nil {
		return nil, fmt.Errorf("cgroups are not available: %w", err)
	}
	return &unified{mount, strings.Fields(string(text))}, nil
}

func (u *unified) active() []string { return u.controllers }

func (u *unified) dir(name string) string { return filepath.Join(u.mount, unifiedParent, name) }

func (u *unified) create(name string, limits Limits) (group, error) {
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
	_ = apply(setting{u.mount, "cgroup.subtree_control", list}) // harmless if they are enabled there already
	if err := apply(setting{u.dir(""), "cgroup.subtree_control", list}); err != nil {
		return fmt.Errorf("enable the controllers %s: %w", list, err)
	}
	return apply(settings...)
}

func (u *unified) drop(name string) error { return removeTree(u.dir(name)) }

func (u *unified) close() error { return nil }

func (u *unified) names() ([]string, error) { return children(u.dir("")) }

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
