package remote

import (
	"net"
	"os"
	"path/filepath"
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
	_ = conn.Close()
	return socket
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
