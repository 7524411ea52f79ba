package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/cgroups/v3/cgroup2"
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

func (u *unified) path(name string) string { return filepath.Join("/", unifiedParent, name) }

// create asks for a controller by naming its resources, even where nothing is limited:
// so what cannot be done is known from the first group on.
func (u *unified) create(name string, limits Limits) (group, error) {
	resources := &cgroup2.Resources{}
	if slices.Contains(u.controllers, "memory") {
		resources.Memory = &cgroup2.Memory{}
		if limits.MemoryMiB > 0 {
			bytes, none := int64(limits.MemoryMiB)<<20, int64(0)
			resources.Memory.Max = &bytes
			if _, err := os.Stat("/proc/swaps"); err == nil {
				resources.Memory.Swap = &none
			}
		}
	}
	if slices.Contains(u.controllers, "cpuset") && slices.Contains(u.controllers, "cpu") {
		resources.CPU = &cgroup2.CPU{Cpus: limits.CPUs}
	}
	if slices.Contains(u.controllers, "pids") {
		resources.Pids = &cgroup2.Pids{Max: int64(limits.Processes)}
	}
	made, err := cgroup2.NewManager(u.mount, u.path(name), resources)
	if err != nil {
		return nil, err
	}
	g := &unifiedGroup{made, u.mount, filepath.Join(u.mount, u.path(name))}
	if err := denyUnified(g.dir, limits.DeniedDevices); err != nil {
		return nil, errors.Join(err, g.remove())
	}
	return g, nil
}

func (u *unified) drop(name string) error {
	found, err := cgroup2.Load(u.path(name), cgroup2.WithMountpoint(u.mount))
	if err != nil {
		return err
	}
	return found.Delete()
}

func (u *unified) close() error { return nil }

func (u *unified) names() (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(u.mount, unifiedParent))
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

type unifiedGroup struct {
	*cgroup2.Manager
	mount, dir string
}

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

func (g *unifiedGroup) add(pid int) error { return g.AddProc(uint64(pid)) }

func (g *unifiedGroup) procsFile() string { return filepath.Join(g.dir, "cgroup.procs") }

func (g *unifiedGroup) setCPUs(list string) error {
	path := filepath.Join(g.dir, "cpuset.cpus")
	if _, err := os.Stat(path); err != nil {
		return nil // no cpuset controller
	}
	return os.WriteFile(path, []byte(list), 0)
}

func (g *unifiedGroup) outOfMemory() bool {
	stats, err := g.StatFiltered(cgroup2.StatMemoryEvents)
	return err == nil && stats.GetMemoryEvents().GetOomKill() > 0
}

func (g *unifiedGroup) memory() uint64 { return figure(g.dir, "memory.stat", "anon ") }

func (g *unifiedGroup) remove() error { return g.Delete() }
