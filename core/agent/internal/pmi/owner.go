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
)

// ownConnection reports whether the other end of a loopback connection belongs to this process's user. TCP has no
// SO_PEERCRED, but the kernel lists the owner of every socket.
func ownConnection(conn *net.TCPConn) (bool, error) {
	// A listing can miss a socket while others open and close.
	for range 5 {
		table, err := os.Open("/proc/self/net/tcp")
		if err != nil {
			return false, fmt.Errorf("identify a PMIx client: %w", err)
		}
		uid, found := socketOwner(table, conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr))
		_ = table.Close()
		if found {
			return uid == os.Geteuid(), nil
		}
	}
	return false, nil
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
