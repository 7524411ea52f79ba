package direct

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxUnauthenticated = 512 // connections; the oldest is closed for a new one

	// admissionWait is how long an unknown key waits: the leader's message about it may still be in transit.
	admissionWait = 2 * time.Second
)

// Admit decides whether the holder of a key may join a job attempt. It may wait until ctx is done. It returns nil to
// refuse, or else a function that is called once and serves the link until it ends.
type Admit func(ctx context.Context, job *wire.RunningJob, key []byte) (serve func(*Conn))

// Serve accepts links on a TCP listener until ctx is done. It then closes the listener and all accepted links.
func Serve(ctx context.Context, socket net.Listener, id *Identity, admit Admit, logger hclog.Logger) {
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	listener, config := lobby.New(socket, maxUnauthenticated), id.config()
	var links sync.WaitGroup
	defer links.Wait()
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			logger.Warn("cannot accept direct links, retrying", "error", err)
			retry.Sleep(ctx, 100*time.Millisecond)
			continue
		}
		links.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			if err := accept(ctx, conn.(*lobby.Guest), config, admit); err != nil {
				logger.Debug("direct link refused", "addr", conn.RemoteAddr().String(), "error", err)
			}
		})
	}
}

func accept(ctx context.Context, guest *lobby.Guest, config *tls.Config, admit Admit) error {
	if err := guest.SetDeadline(time.Now().Add(setupTimeout)); err != nil {
		return err
	}
	c := &Conn{socket: newSocket(guest)}
	c.tls = tls.Server(c.socket, config)
	c.in = bufio.NewReader(c.tls)
	hello, err := frame.ReadHeader(c.in)
	if err != nil {
		return err
	}
	key, err := peerKey(c.tls.ConnectionState())
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, admissionWait)
	serve := admit(waiting, &wire.RunningJob{Job: hello.GetJob(), Attempt: hello.GetAttempt()}, key)
	cancel()
	if serve == nil {
		return errors.New("the key has no access to the job")
	}
	guest.LetIn(nil)
	c.hello = hello
	if errors.Join(frame.Write(c.tls, &wire.StepMessage{Copy: &wire.StepCopy{}}), guest.SetDeadline(time.Time{})) != nil {
		c.Close() // serve returns at once
	}
	serve(c)
	return nil
}
