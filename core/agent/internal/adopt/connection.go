package adopt

import (
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// tcpSocket names a socket as a table in /proc/net does.
type tcpSocket struct{ table, endpoints string }

// clientSocket returns the client's end of a connection in the format of SSH_CONNECTION: CLIENT PORT SERVER PORT.
func clientSocket(connection string) (socket tcpSocket, valid bool) {
	words := strings.Fields(connection)
	if len(words) != 4 {
		return socket, false
	}
	socket = tcpSocket{"/proc/net/tcp", " "}
	for end := range slices.Chunk(words, 2) {
		address, badAddress := netip.ParseAddr(end[0])
		port, badPort := strconv.ParseUint(end[1], 10, 16)
		if badAddress != nil || badPort != nil {
			return socket, false
		}
		if address = address.Unmap(); address.Is6() {
			socket.table = "/proc/net/tcp6"
		}
		socket.endpoints += localsock.ListedAddress(netip.AddrPortFrom(address, uint16(port))) + " "
	}
	return socket, true
}

// Opened reports whether one of the processes has the client's end of a connection.
func Opened(connection string, processes []procfs.Stat) bool {
	const inode = 6 // the column, counted from the end of the endpoints
	socket, valid := clientSocket(connection)
	if !valid {
		return false
	}
	table, _ := os.ReadFile(socket.table) // missing without IPv6
	_, row, _ := strings.Cut(string(table), socket.endpoints)
	row, _, _ = strings.Cut(row, "\n")
	columns := strings.Fields(row)
	return len(columns) > inode && slices.ContainsFunc(processes, func(process procfs.Stat) bool {
		dir := "/proc/" + strconv.Itoa(process.PID) + "/fd/"
		files, _ := os.ReadDir(dir) // it may have exited
		return slices.ContainsFunc(files, func(file os.DirEntry) bool {
			target, _ := os.Readlink(dir + file.Name())
			return target == "socket:["+columns[inode]+"]"
		})
	})
}
