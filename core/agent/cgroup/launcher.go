package cgroup

import (
	"fmt"
	"os"
	"runtime"
	"syscall"

	"github.com/containerd/cgroups/v3/cgroup1"
	"golang.org/x/sys/unix"
)

// launcher is one thread of this process in a group of version 1. What it forks is in the
// group from the start; the process itself stays where it is.
type launcher struct {
	forks  chan func()
	closed chan error
}

// newLauncher moves a thread from its home into a group.
func newLauncher(group, home cgroup1.Cgroup) (*launcher, error) {
	l := &launcher{forks: make(chan func()), closed: make(chan error, 1)}
	ready := make(chan error)
	go offMainThread(func() {
		thread := cgroup1.Process{Pid: unix.Gettid()}
		err := group.AddTask(thread)
		ready <- err
		if err == nil {
			for fork := range l.forks {
				fork()
			}
		}
		l.closed <- home.AddTask(thread)
	})
	if err := <-ready; err != nil {
		return nil, fmt.Errorf("move thread into cgroup: %w", err)
	}
	return l, nil
}

// offMainThread runs f locked to a thread that is not the first of the process: to the
// kernel that one stands for all of it, when memory is short.
func offMainThread(f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if unix.Gettid() != os.Getpid() {
		f()
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		offMainThread(f)
	}()
	<-done
}

func (l *launcher) start(_ *syscall.SysProcAttr, fork func() error) error {
	result := make(chan error)
	l.forks <- func() { result <- fork() }
	return <-result
}

// close moves the thread back.
func (l *launcher) close() error {
	close(l.forks)
	return <-l.closed
}
