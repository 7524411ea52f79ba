package localsock

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ErrNoPeer is the error of TCPPeerUID for a connection whose other end is closed, or on another machine.
var ErrNoPeer = errors.New("no process on this machine has the other end of the connection")

// tcpSocket is what the kernel lists of a socket.
type tcpSocket struct {
	uid         int
	established bool
	held        bool // by a process. One that is closed or not accepted yet is listed as root's
}

// TCPPeerUID returns the user who has the other end of a loopback connection. TCP has no SO_PEERCRED, but the kernel
// lists the owner of every socket. It waits until a server has accepted the connection, or until ctx is done.
func TCPPeerUID(ctx context.Context, conn *net.TCPConn) (int, error) {
	const (
		maxMisses = 5 // a listing can miss a socket while others open and close
		maxPause  = 20 * time.Millisecond
	)
	peer, own := addressOf(conn.RemoteAddr()), addressOf(conn.LocalAddr())
	for misses, pause := 0, 50*time.Microsecond; misses < maxMisses; pause = min(2*pause, maxPause) {
		socket, found, err := findSocket(peer, own)
		switch {
		case err != nil:
			return -1, err
		case !found:
			misses++
		case !socket.established:
			return -1, ErrNoPeer
		case socket.held:
			return socket.uid, nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return -1, ctx.Err()
		}
	}
	return -1, ErrNoPeer
}

func addressOf(address net.Addr) netip.AddrPort {
	a := address.(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

func findSocket(local, remote netip.AddrPort) (_ tcpSocket, found bool, _ error) {
	if socket, found := querySocket(local, remote); found {
		return socket, true, nil
	}
	// A socket of either family can have an IPv4 connection.
	asIPv6 := func(a netip.AddrPort) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
	}
	for _, name := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		table, err := os.Open(name)
		if errors.Is(err, os.ErrNotExist) && strings.HasSuffix(name, "6") { // the kernel has no IPv6
			break
		}
		if err != nil {
			return tcpSocket{}, false, fmt.Errorf("identify the other end of a connection: %w", err)
		}
		socket, found := listedSocket(table, local, remote)
		_ = table.Close()
		if found {
			return socket, true, nil
		}
		local, remote = asIPv6(local), asIPv6(remote)
	}
	return tcpSocket{}, false, nil
}

// querySocket asks sock_diag(7) for one socket. Reading /proc/net/tcp walks the kernel's whole table instead, but also
// works without the tcp_diag module and where netlink is forbidden.
func querySocket(local, remote netip.AddrPort) (_ tcpSocket, found bool) {
	// Offsets in struct inet_diag_req_v2 and inet_diag_msg, and the sizes of both.
	const requestID, requestSize, replyState, replyUID, replyInode, replySize = 8, 56, 1, 64, 68, 72
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return tcpSocket{}, false
	}
	defer unix.Close(fd)
	kernel, native := &unix.SockaddrNetlink{Family: unix.AF_NETLINK}, binary.NativeEndian
	message := make([]byte, unix.NLMSG_HDRLEN+requestSize, 1024)
	native.PutUint32(message, uint32(len(message)))
	native.PutUint16(message[4:], unix.SOCK_DIAG_BY_FAMILY)
	native.PutUint16(message[6:], unix.NLM_F_REQUEST)
	body := message[unix.NLMSG_HDRLEN:cap(message)]
	body[0], body[1] = unix.AF_INET, unix.IPPROTO_TCP
	if local.Addr().Is6() {
		body[0] = unix.AF_INET6
	}
	id := body[requestID:]
	binary.BigEndian.PutUint16(id, local.Port())
	binary.BigEndian.PutUint16(id[2:], remote.Port())
	copy(id[4:], local.Addr().AsSlice())
	copy(id[20:], remote.Addr().AsSlice())
	native.PutUint64(id[40:], ^uint64(0))                       // any cookie
	if err := unix.Sendto(fd, message, 0, kernel); err != nil { // the kernel has answered when this returns
		return tcpSocket{}, false
	}
	n, from, err := unix.Recvfrom(fd, message[:cap(message)], 0)
	sender, _ := from.(*unix.SockaddrNetlink)
	isFromKernel := err == nil && sender != nil && sender.Pid == 0
	if !isFromKernel || n < unix.NLMSG_HDRLEN+replySize || native.Uint16(message[4:]) != unix.SOCK_DIAG_BY_FAMILY {
		return tcpSocket{}, false
	}
	state := body[replyState]
	return tcpSocket{
		uid: int(native.Uint32(body[replyUID:])), established: isEstablished(state), held: native.Uint32(body[replyInode:]) != 0,
	}, state != unix.BPF_TCP_LISTEN // the kernel falls back to the port's listener
}

// isEstablished includes a server's socket that the last packet of the handshake has not reached yet.
func isEstablished(state byte) bool {
	return state == unix.BPF_TCP_ESTABLISHED || state == unix.BPF_TCP_SYN_RECV
}

// listedSocket searches a table in /proc/net.
func listedSocket(table io.Reader, local, remote netip.AddrPort) (_ tcpSocket, found bool) {
	// The columns after the addresses.
	const state, user, inode = 0, 4, 6
	addresses := " " + ListedAddress(local) + " " + ListedAddress(remote) + " "
	for lines := bufio.NewScanner(table); lines.Scan(); {
		_, rest, found := strings.Cut(lines.Text(), addresses)
		if columns := strings.Fields(rest); found && len(columns) > inode {
			number, badState := strconv.ParseUint(columns[state], 16, 8)
			uid, badUser := strconv.Atoi(columns[user])
			isValid := badState == nil && badUser == nil
			return tcpSocket{uid: uid, established: isValid && isEstablished(byte(number)), held: columns[inode] != "0"}, true
		}
	}
	return tcpSocket{}, false
}

// ListedAddress returns an address as the tables in /proc/net have it.
func ListedAddress(address netip.AddrPort) (text string) {
	for word := range slices.Chunk(address.Addr().AsSlice(), 4) {
		text += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", text, address.Port())
}
