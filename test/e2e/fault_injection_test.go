package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// freezeSnapshots sets or clears the immutable flag of the directory with the snapshots:
// nobody can make anything in it then, root included.
func (r *replica) freezeSnapshots(frozen bool) {
	r.t.Helper()
	dir, err := os.Open(filepath.Join(r.data, "raft", "snapshots"))
	if err != nil {
		r.t.Fatal(err)
	}
	defer dir.Close()
	flags, err := unix.IoctlGetInt(int(dir.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		r.t.Fatal(err)
	}
	const immutable = 0x10 // FS_IMMUTABLE_FL
	flags &^= immutable
	if frozen {
		flags |= immutable
	}
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), unix.FS_IOC_SETFLAGS, flags); err != nil {
		r.t.Fatal(err)
	}
}

// stopListening shuts the socket down with which the daemon listens on an address. To the
// daemon it is as if the kernel had taken it away.
func (r *replica) stopListening(address string) {
	r.t.Helper()
	pid := r.daemon()
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	defer unix.Close(process)
	descriptors, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		r.t.Fatal(err)
	}
	for _, descriptor := range descriptors {
		number, err := strconv.Atoi(descriptor.Name())
		if err != nil {
			r.t.Fatal(err)
		}
		link, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, number))
		if !strings.HasPrefix(link, "socket:") {
			continue
		}
		socket, err := unix.PidfdGetfd(process, number, 0)
		if err != nil {
			continue // closed meanwhile
		}
		if listensOn(socket) == address {
			err = syscall.Shutdown(socket, syscall.SHUT_RDWR)
			_ = unix.Close(socket)
			if err != nil {
				r.t.Fatal(err)
			}
			return
		}
		_ = unix.Close(socket)
	}
	r.t.Fatalf("%s does not listen on %s", r.name, address)
}

// listensOn returns the address of a socket that listens, "" for any other.
func listensOn(socket int) string {
	if on, err := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_ACCEPTCONN); err != nil || on == 0 {
		return ""
	}
	name, err := unix.Getsockname(socket)
	if err != nil {
		return ""
	}
	switch a := name.(type) {
	case *unix.SockaddrInet4:
		return fmt.Sprintf("%d.%d.%d.%d:%d", a.Addr[0], a.Addr[1], a.Addr[2], a.Addr[3], a.Port)
	default:
		return ""
	}
}
