package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
)

// Start and StartOnThread serve package os/exec. The processes of jobs enter their cgroups themselves: see package spawn.

// Start calls fork, which must start a process with attr from the goroutine that it is
// called in: that process is in the group from its start.
func (g *Group) Start(attr *syscall.SysProcAttr, fork func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if unix.Gettid() != os.Getpid() { // to the kernel, the main thread stands for the process when memory is short
		return g.StartOnThread(attr, fork)
	}
	result := make(chan error)
	go func() { result <- g.Start(attr, fork) }()
	return <-result
}

// StartOnThread is Start for a fork that must run on the caller's thread, which is locked and not the main one.
func (g *Group) StartOnThread(attr *syscall.SysProcAttr, fork func() error) error {
	switch {
	case !g.job().Unified:
		return g.forkOnThread(fork)
	case !spawn.CanCloneInto():
		return g.forkInside(fork)
	}
	dir := g.job().Main().Path
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("cgroup: %w", &os.PathError{Op: "open", Path: dir, Err: err})
	}
	defer unix.Close(fd)
	attr.UseCgroupFD, attr.CgroupFD = true, fd
	return fork()
}

// forkOnThread moves this thread into a group of version 1 while it forks.
func (g *Group) forkOnThread(fork func() error) (err error) {
	thread := uint64(unix.Gettid())
	for _, dir := range g.dirs {
		err = errors.Join(err, writeNumber(dir, "tasks", thread))
	}
	if err == nil {
		err = fork()
	}
	for _, dir := range g.dirs {
		_ = writeNumber(filepath.Dir(dir), "tasks", thread) // otherwise the thread leaves the group when it ends
	}
	return err
}

// ownThreads is more than the caller has.
const ownThreads = 256

// forkInside moves this process into a group of version 2 while it forks. The caller must start no other process meanwhile.
func (g *Group) forkInside(fork func() error) (err error) {
	home, dir := pathIn(cgroupfs.Membership("self"), ""), g.job().Path
	if home == "" {
		return errors.New("find own cgroup: /proc/self/cgroup has no entry for version 2")
	}
	if limit := cgroupfs.Figure(dir, "pids.max", ""); limit > 0 {
		if err := writeNumber(dir, "pids.max", limit+ownThreads); err == nil { // fails near the kernel's maximum
			defer func() { _ = writeNumber(dir, "pids.max", limit) }() // the kernel has accepted this value before
		}
	}
	if err := g.Add(os.Getpid()); err != nil {
		return fmt.Errorf("enter cgroup: %w", err)
	}
	return errors.Join(fork(), writeNumber(filepath.Join(g.mount, home), "cgroup.procs", uint64(os.Getpid())))
}
