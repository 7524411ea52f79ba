package pmi

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// ownConnection reports whether the other end of a loopback connection belongs to this process's user. TCP has no
// SO_PEERCRED, but the kernel lists the owner of every socket.
func ownConnection(conn *net.TCPConn) (bool, error) {
	client, server := conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr)
	if uid, found := querySocketOwner(client, server); found {
		return uid == os.Geteuid(), nil
	}
	// A listing can miss a socket while others open and close.
	for range 5 {
		table, err := os.Open("/proc/self/net/tcp")
		if err != nil {
			return false, fmt.Errorf("identify a PMIx client: %w", err)
		}
		uid, found := socketOwner(table, client, server)
		_ = table.Close()
		if found {
			return uid == os.Geteuid(), nil
		}
	}
	return false, nil
}

// querySocketOwner asks sock_diag(7) for one established socket. Reading /proc/net/tcp walks the kernel's whole table
// instead, but also works without the tcp_diag module and where netlink is forbidden.
func querySocketOwner(local, remote *net.TCPAddr) (uid int, found bool) {
	// Offsets in struct inet_diag_req_v2 and inet_diag_msg, and the sizes of both.
	const requestID, requestSize, replyState, replyUID, replySize = 8, 56, 1, 64, 72
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return -1, false
	}
	defer unix.Close(fd)
	kernel, native := &unix.SockaddrNetlink{Family: unix.AF_NETLINK}, binary.NativeEndian
	message := make([]byte, unix.NLMSG_HDRLEN+requestSize, 1024)
	native.PutUint32(message, uint32(len(message)))
	native.PutUint16(message[4:], unix.SOCK_DIAG_BY_FAMILY)
	native.PutUint16(message[6:], unix.NLM_F_REQUEST)
	body := message[unix.NLMSG_HDRLEN:cap(message)]
	body[0], body[1] = unix.AF_INET, unix.IPPROTO_TCP
	id := body[requestID:]
	binary.BigEndian.PutUint16(id, uint16(local.Port))
	binary.BigEndian.PutUint16(id[2:], uint16(remote.Port))
	copy(id[4:], local.IP.To4())
	copy(id[20:], remote.IP.To4())
	native.PutUint64(id[40:], ^uint64(0))                       // any cookie
	if err := unix.Sendto(fd, message, 0, kernel); err != nil { // the kernel has answered when this returns
		return -1, false
	}
	n, from, err := unix.Recvfrom(fd, message[:cap(message)], 0)
	sender, _ := from.(*unix.SockaddrNetlink)
	if err != nil || sender == nil || sender.Pid != 0 || n < unix.NLMSG_HDRLEN+replySize ||
		native.Uint16(message[4:]) != unix.SOCK_DIAG_BY_FAMILY || body[replyState] != unix.BPF_TCP_ESTABLISHED {
		return -1, false
	}
	return int(native.Uint32(body[replyUID:])), true
}

// socketOwner searches /proc/net/tcp. It returns -1 for a socket that is closing, which the kernel lists as root's.
func socketOwner(table io.Reader, local, remote *net.TCPAddr) (uid int, found bool) {
	const established = "01"
	format := func(a *net.TCPAddr) string {
		return fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(a.IP.To4()), a.Port)
	}
	addresses := " " + format(local) + " " + format(remote) + " "
	for lines := bufio.NewScanner(table); lines.Scan(); {
		// The columns after the addresses are state, queues, timer, retransmissions and user.
		if _, rest, found := strings.Cut(lines.Text(), addresses); found {
			if columns := strings.Fields(rest); len(columns) > 4 && columns[0] == established {
				if uid, err := strconv.Atoi(columns[4]); err == nil {
					return uid, true
				}
			}
			return -1, true
		}
	}
	return -1, false
}
