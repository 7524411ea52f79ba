package rpc

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

type wrapper interface{ NetConn() net.Conn }

// LimitUnacknowledged makes the kernel end a TCP connection whose data is unacknowledged for that long. With
// keepalives, this detects a machine that lost power or its network, and a busy process cannot cause a false alarm.
func LimitUnacknowledged(conn net.Conn, limit time.Duration) {
	for outer, ok := conn.(wrapper); ok; outer, ok = conn.(wrapper) {
		conn = outer.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil { // without the option, the peer's silence ends the connection later
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}
