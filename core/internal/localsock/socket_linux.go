package localsock

import (
	"crypto/rand"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// Peer returns the credentials that the process at the other end had when it connected.
func Peer(conn *net.UnixConn) (peer *unix.Ucred, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	failed := raw.Control(func(fd uintptr) {
		peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	return peer, errors.Join(failed, err)
}

// Listen creates a socket. Its file stays when the listener is closed.
func Listen(path string) (listener *net.UnixListener, err error) {
	err = at(path, func(address *net.UnixAddr) (err error) {
		if listener, err = net.ListenUnix("unix", address); err == nil {
			listener.SetUnlinkOnClose(false)
		}
		return err
	})
	return listener, err
}

// ListenPublic is Listen for a socket that every user can connect to. It atomically replaces the file at path.
func ListenPublic(path string) (*net.UnixListener, error) {
	unready := filepath.Join(filepath.Dir(path), "."+rand.Text()) // so that no client sees the wrong mode
	listener, err := Listen(unready)
	if err != nil {
		return nil, err
	}
	if err = os.Chmod(unready, 0o666); err == nil {
		err = os.Rename(unready, path)
	}
	if err != nil {
		return nil, errors.Join(err, listener.Close(), os.Remove(unready))
	}
	return listener, nil
}

// Dial connects to a socket.
func Dial(path string) (conn *net.UnixConn, err error) {
	err = at(path, func(address *net.UnixAddr) (err error) {
		conn, err = net.DialUnix("unix", nil, address)
		return err
	})
	return conn, err
}

// at calls use with an address for path that goes through /proc, because an address has at most 107 bytes.
func at(path string, use func(*net.UnixAddr) error) error {
	dir := filepath.Dir(path)
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &os.PathError{Op: "open", Path: dir, Err: err}
	}
	defer unix.Close(fd)
	return use(&net.UnixAddr{Net: "unix", Name: filepath.Join("/proc/self/fd", strconv.Itoa(fd), filepath.Base(path))})
}
