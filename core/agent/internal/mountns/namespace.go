// Package mountns gives a job a mount namespace with private directories and its own IMEX channel.
//
// The mounts exist only in that namespace, which receives the node's later mounts and passes none back. It lasts as
// long as a process or a Namespace holds it, so a crash leaves no mount behind, and only one directory on disk.
package mountns

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Namespace is a job's mount namespace. A nil Namespace is that of this process.
type Namespace struct {
	file    *os.File
	targets []string // the mount points that differ from the node's
}

// Do runs f on a thread in the namespace, so that the paths which it names and the processes which it starts are the
// job's. The thread ends with f. It has the umask that the process had when Do was called.
func (n *Namespace) Do(f func() error) error {
	if n == nil {
		return f()
	}
	return onSpareThread(func() error {
		if err := enter(n.file); err != nil {
			return err
		}
		return f()
	})
}

// File returns the namespace for setns, or nil.
func (n *Namespace) File() *os.File {
	if n == nil {
		return nil
	}
	return n.file
}

// Close releases the namespace.
func (n *Namespace) Close() error { return n.file.Close() }

func enter(namespace *os.File) error {
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("enter mount namespace: %w", err)
	}
	return nil
}

// onSpareThread runs f on a thread that has its own root and working directory, as setns requires. The thread stays
// locked, so the runtime ends it. It is never the main thread, which /proc/self describes, and which cannot end.
func onSpareThread(f func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			defer runtime.UnlockOSThread()
			result <- onSpareThread(f)
			return
		}
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			result <- os.NewSyscallError("unshare", err)
			return
		}
		result <- f()
	}()
	return <-result
}

// stopPropagation keeps the mounts of the thread's namespace from reaching any other.
func stopPropagation() error { return mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "") }

func mount(source, target, kind string, flags uintptr, data string) error {
	if err := unix.Mount(source, target, kind, flags, data); err != nil {
		return &os.PathError{Op: "mount", Path: target, Err: err}
	}
	return nil
}
