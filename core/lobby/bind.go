package lobby

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// Bind listens on a TCP address. It waits up to a second for a port that is in use, because a predecessor that was
// just killed keeps its ports until it has exited.
func Bind(ctx context.Context, address string) (net.Listener, error) {
	for deadline := time.Now().Add(time.Second); ; time.Sleep(20 * time.Millisecond) {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if !errors.Is(err, syscall.EADDRINUSE) || ctx.Err() != nil || time.Now().After(deadline) {
			return listener, err
		}
	}
}
