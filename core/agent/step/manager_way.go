package step

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// InManagedJob reports whether this process belongs to a job that has a step manager.
func InManagedJob() bool { return os.Getenv(steplink.ManagerVariable) != "" }

// managerWay is a connection to the step manager's socket. The link serializes its posts.
type managerWay struct{ conn net.Conn }

// Post implements Way.
func (w managerWay) Post(m *wire.StepMessage) {
	_ = frame.Write(w.conn, m) // the reader notices a closed connection
}

// DialManager connects to the step manager of this process's job, and passes its messages to call until ctx is done.
// It returns nil if the manager is not on this node or cannot be reached directly.
func DialManager(ctx context.Context, call *Call) Way {
	address := os.Getenv(steplink.ManagerVariable)
	if !strings.HasPrefix(address, "@") {
		return nil
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: address})
	for errors.Is(err, syscall.EAGAIN) && retry.Sleep(ctx, steplink.Beat) { // its backlog is full
		conn, err = net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: address})
	}
	if err != nil {
		return nil
	}
	if !mayBeShim(conn) {
		_ = conn.Close()
		return nil
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	go func() {
		for in := bufio.NewReader(conn); ; {
			m := &wire.StepMessage{}
			if err := (protodelim.UnmarshalOptions{MaxSize: -1}).UnmarshalFrom(in, m); err != nil {
				break
			}
			call.Take(m)
		}
		// Also for a call that has not sent its request yet.
		for lost := (&wire.StepMessage{Manager: true, Undelivered: "the job's step manager has closed the connection"}); ; {
			if call.Take(lost); !retry.Sleep(ctx, steplink.Beat) {
				return
			}
		}
	}()
	return managerWay{conn}
}

// mayBeShim reports whether root or this user listens at the other end. Once a shim is killed, any user can take the
// name of its socket.
func mayBeShim(conn *net.UnixConn) bool {
	peer, err := localsock.Peer(conn)
	if err != nil {
		return false
	}
	if peer.Uid == 0 || int(peer.Uid) == os.Geteuid() {
		return true
	}
	var proc syscall.Stat_t // a container's user namespace gives the node's root another ID, which owns /proc there
	return syscall.Stat("/proc", &proc) == nil && peer.Uid == proc.Uid
}
