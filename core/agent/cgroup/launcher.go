package cgroup

import (
	"fmt"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// launcher is one thread of this process in a group of version 1. What it forks is in the
// group from the start; the process itself stays where it is.
type launcher struct {
	forks  chan func()
	closed chan error
}

// newLauncher moves a thread from its home into a group.
func newLauncher(group, home legacyDirs) (*launcher, error) {
	l := &launcher{forks: make(chan func()), closed: make(chan error, 1)}
	ready := make(chan error)
	go offMainThread(func() {
		thread := unix.Gettid()
		err := group.join("tasks", thread)
		ready <- err
		if err == nil {
			for fork := range l.forks {
				fork()
			}
		}
		l.closed <- home.join("tasks", thread)
	})
	if err := <-ready; err != nil {
		<-l.closed // it may have joined some of the directories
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
