package controller

import (
	"context"
	"fmt"
	"net"
	"os"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

// checkLocalPeer authenticates the other end of a Raft connection without TLS. A member has the whole state and can
// write the log, and every user can reach a loopback port or take a free one.
func checkLocalPeer(ctx context.Context, conn net.Conn) error {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return fmt.Errorf("cannot identify the user of a connection of type %T", conn)
	}
	uid, err := localsock.TCPPeerUID(ctx, tcp)
	if err != nil {
		return fmt.Errorf("cannot identify the other controller's user: %w", err)
	}
	if own := os.Geteuid(); uid != own && uid != 0 {
		return fmt.Errorf("%w: without TLS, all controllers must run as one user, but one has UID %d and one UID %d; "+
			"run them as one user, or configure the tls block", os.ErrPermission, own, uid)
	}
	return nil
}
