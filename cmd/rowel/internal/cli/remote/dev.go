package remote

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	api "github.com/rowelhq/rowel/core/api/client"
)

// devLink returns the path of the link to the socket of this user's "rowel dev", or "" without a home directory.
func devLink() string {
	if login := LoginPath(); login != "" {
		return filepath.Join(filepath.Dir(login), "dev.sock")
	}
	return ""
}

// runningDev returns the socket of this user's "rowel dev", or "" if none runs on this machine.
func runningDev() string {
	socket, err := os.Readlink(devLink())
	if err != nil {
		return ""
	}
	conn, err := net.DialTimeout("unix", socket, time.Second)
	if err != nil {
		return ""
	}
	defer conn.Close()
	if !peerIsCaller(conn.(*net.UnixConn)) { // a link can outlive its cluster, and another user can then take the path
		return ""
	}
	return socket
}

// peerIsCaller reports whether the other end of a connection has this process's UID.
func peerIsCaller(conn *net.UnixConn) (same bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		same = err == nil && peer.Uid == uint32(os.Geteuid())
	})
	return err == nil && same
}

// localAddress returns a socket of this machine's controller or agent, and otherwise that of "rowel dev".
func localAddress() (string, error) {
	address, err := api.LocalAddress()
	if err == nil {
		return address, nil
	}
	if socket := runningDev(); socket != "" {
		return "unix:" + socket, nil
	}
	return "", err
}

// AnnounceDev lets this user's commands find a development cluster, until withdraw is called. It reports whether they will:
// a login, a real cluster on this machine and an earlier development cluster come first.
func AnnounceDev(socket string) (withdraw func(), isFound bool) {
	link := devLink()
	if link == "" || runningDev() != "" && runningDev() != socket {
		return func() {}, false
	}
	_ = os.Remove(link) // of a cluster that was killed
	if os.MkdirAll(filepath.Dir(link), 0o700) != nil || os.Symlink(socket, link) != nil {
		return func() {}, false
	}
	address, _ := localAddress()
	_, noLogin := os.Stat(LoginPath())
	return func() {
		if target, _ := os.Readlink(link); target == socket {
			_ = os.Remove(link)
		}
	}, address == "unix:"+socket && noLogin != nil
}
