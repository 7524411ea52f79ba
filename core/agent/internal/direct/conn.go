package direct

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// connectPatience and handshakePatience are how long messages wait for each phase before they use the relay. The
	// kernel completes the first, but the second takes CPU time on a node that may be busy.
	connectPatience   = 500 * time.Millisecond
	handshakePatience = 4 * time.Second

	setupTimeout = 10 * time.Second // from dial or accept to the welcome
)

// Conn is an authenticated link.
type Conn struct {
	socket *socket
	tls    *tls.Conn
	in     *bufio.Reader
	hello  *wire.StepMessage // of the peer
}

// Dial opens a link to an agent for a job attempt. It calls slow, from another goroutine, if that takes unusually
// long, and keeps trying.
func Dial(ctx context.Context, id *Identity, peer *wire.StepPeer, job *wire.RunningJob, slow func()) (*Conn, error) {
	if peer.GetJob() != 0 { // the agent knows a heterogeneous job by its own component
		job = &wire.RunningJob{Job: peer.GetJob(), Attempt: job.GetAttempt()}
	}
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	tcp, err := connect(ctx, peer.GetAddress(), slow)
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(handshakePatience, slow).Stop()
	config := id.config()
	config.VerifyConnection = func(state tls.ConnectionState) error {
		key, err := peerKey(state)
		if err == nil && !bytes.Equal(key, peer.GetKey()) {
			return errors.New("key mismatch: another process listens there")
		}
		return err
	}
	c := &Conn{socket: newSocket(tcp)}
	c.tls = tls.Client(c.socket, config)
	c.in = bufio.NewReader(c.tls)
	keep := context.AfterFunc(ctx, c.Close)
	if err = frame.Write(c.tls, &wire.StepMessage{Job: job.GetJob(), Attempt: job.GetAttempt(), Copy: &wire.StepCopy{}}); err == nil {
		if c.hello, err = frame.ReadHeader(c.in); err != nil {
			err = fmt.Errorf("not admitted to job %d: %w", job.GetJob(), err)
		}
	}
	if !keep() {
		err = context.Cause(ctx)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("link to %s: %w", peer.GetAddress(), err)
	}
	return c, nil
}

// connect calls slow if the kernel has no connection after connectPatience. On a busy node it may have one although
// this process has not run since, and the relay would be no faster.
func connect(ctx context.Context, address string, slow func()) (net.Conn, error) {
	var socket atomic.Pointer[syscall.RawConn]
	var dialer nameservice.Dialer
	dialer.Control = func(_, _ string, raw syscall.RawConn) error {
		socket.Store(&raw)
		return nil
	}
	defer time.AfterFunc(connectPatience, func() {
		if raw := socket.Load(); raw == nil || !isConnected(*raw) {
			slow()
		}
	}).Stop()
	return dialer.DialContext(ctx, "tcp", address)
}

func isConnected(socket syscall.RawConn) (connected bool) {
	_ = socket.Control(func(fd uintptr) { // fails only if the socket is closed
		_, err := syscall.Getpeername(int(fd))
		connected = err == nil
	})
	return connected
}

// Run sends the packets of out and passes received ones to each, until the link fails or ctx is done. It closes the
// link and out. exited reports whether the peer closed its end, as opposed to becoming unreachable.
func (c *Conn) Run(ctx context.Context, out *frame.Queue, each func(*frame.Packet)) (exited bool) {
	running, stop := context.WithCancel(ctx)
	defer context.AfterFunc(running, c.Close)()
	written := make(chan struct{})
	go func() {
		defer close(written)
		defer out.Close()
		c.write(running, out) // after an error, the reader still gets what has arrived
	}()
	go c.socket.watch(running)
	var err error
	var copies frame.Copies
	for err == nil {
		var p *frame.Packet
		if p, err = copies.Read(c.in); err == nil {
			each(p)
		}
	}
	stop()
	c.Close()
	<-written
	return ctx.Err() == nil && c.socket.closedByPeer(err)
}

func (c *Conn) write(ctx context.Context, out *frame.Queue) {
	var copies frame.Copies
	for chans.Await(ctx, out.Ready()) {
		batch := out.Take()
		if c.hello.GetCopy() != nil {
			copies.Shorten(batch)
		}
		if c.socket.coalesce(func() error { return frame.WriteBatch(c.tls, batch) }) != nil {
			return
		}
	}
}

// Close closes the link without waiting for the peer.
func (c *Conn) Close() { _ = c.socket.Close() }
