// Package transport implements the Raft port. Every connection starts with a handshake that names the cluster, the
// sender and the intended recipient. It then carries Raft RPCs or further polls, or closes after the reply.
//
// Package consensus supplies the admission rules, and the listener and dialer that add TLS, through Config.
package transport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/internal/loglimit"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/lobby"
)

// Config configures a Stream. All fields but Authenticate are required, and the callbacks run concurrently.
type Config struct {
	Listener  net.Listener // closed by the stream
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	PeerName  func(net.Conn) string // the server name in the peer's certificate; "" without TLS
	Advertise string                // host:port at which peers reach Listener
	Logger    hclog.Logger

	Timeout         time.Duration // for one handshake or RPC
	SnapshotTimeout time.Duration // for one read while a snapshot is being received

	// Authenticate is called for each connection, incoming or outgoing, before anything is read or sent on it. Its
	// error wraps os.ErrPermission if it has identified the peer.
	Authenticate func(context.Context, net.Conn) error
	// Greet returns the Hello for an outgoing Raft connection, or an error to prevent the connection.
	Greet func(targetID, targetAddress string) (Hello, error)
	// Admit handles an incoming handshake. A reply with a Refusal closes the connection.
	Admit func(Purpose, Hello) Reply
	// OnReply receives the reply to each outgoing handshake, including refusals.
	OnReply func(address string, reply Reply)
	// OnFailure is called if the listener fails permanently.
	OnFailure func(error)
}

// Stream is a raft.StreamLayer that requires a handshake on every connection.
type Stream struct {
	// Peers caches the profiles and addresses learned from handshakes.
	Peers *PeerCache
	// ReceivingSnapshot enables Config.SnapshotTimeout. The consumer of RPCs sets it while raft's main loop
	// reads a snapshot.
	ReceivingSnapshot atomic.Bool

	listener *lobby.Listener
	cfg      Config
	refusals loglimit.Refusals
	kept     sync.Map // by pollKey: the idle net.Conn, or true while a poll runs

	accepted chan net.Conn // admitted connections for Accept
	ctx      context.Context
	cancel   context.CancelFunc
	closed   chan struct{} // closed by Close; unblocks Accept
	once     sync.Once
	wg       sync.WaitGroup

	mu       sync.Mutex
	conns    map[net.Conn]struct{} // guarded by mu; every open connection
	isolated bool                  // guarded by mu
}

// New returns a stream that accepts no connections until Start. The caller closes it.
func New(cfg Config) *Stream {
	ctx, cancel := context.WithCancel(context.Background())
	return &Stream{
		listener: lobby.New(cfg.Listener, fdlimit.Read().Raft),
		cfg:      cfg,

		Peers: newPeerCache(),

		accepted: make(chan net.Conn),
		ctx:      ctx,
		cancel:   cancel,
		closed:   make(chan struct{}),
		conns:    make(map[net.Conn]struct{}),
	}
}

// Start begins accepting connections in the background.
func (s *Stream) Start() { s.wg.Go(s.serve) }

// serve accepts connections until the stream is isolated or closed.
func (s *Stream) serve() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			if s.ctx.Err() != nil {
				return
			}
			if isTemporary(err) {
				s.cfg.Logger.Warn("cannot accept connections, retrying", "error", err)
				retry.Sleep(s.ctx, 100*time.Millisecond)
				continue
			}
			s.cfg.OnFailure(fmt.Errorf("accept on %s: %w", s.listener.Addr(), err))
			return
		}
		s.wg.Go(func() { s.handleConn(conn.(*lobby.Guest)) })
	}
}

// isTemporary reports whether an accept error is caused by resource exhaustion. All others are permanent.
func isTemporary(err error) bool {
	for _, exhausted := range []error{unix.EMFILE, unix.ENFILE, unix.ENOBUFS, unix.ENOMEM} {
		if errors.Is(err, exhausted) {
			return true
		}
	}
	return false
}

// handleConn answers an incoming handshake and passes an admitted Raft connection to Accept.
func (s *Stream) handleConn(pending *lobby.Guest) {
	conn, ok := s.track(pending)
	if !ok {
		return
	}
	if !s.receives(conn, pending.Conn) || !s.answer(conn, pending.Conn) {
		_ = conn.Close()
		return
	}
	pending.LetIn(nil)
	_ = conn.SetDeadline(time.Time{})
	timer := time.NewTimer(s.cfg.Timeout)
	defer timer.Stop()
	select {
	case s.accepted <- inboundConn{conn, s}:
	case <-timer.C: // raft is still starting; the peer retries
		_ = conn.Close()
	case <-s.ctx.Done():
		_ = conn.Close()
	}
}

// answer replies to the requests on a connection, and reports whether it is admitted for Raft.
func (s *Stream) answer(conn, raw net.Conn) bool {
	for timeout := s.cfg.Timeout; ; timeout = s.cfg.Timeout + keptIdle {
		_ = conn.SetDeadline(time.Now().Add(timeout))
		var h Hello
		p, err := readFrame(conn, &h)
		if err != nil {
			s.cfg.Logger.Debug("closing connection without a valid handshake", "addr", raw.RemoteAddr().String(), "error", err)
			return false
		}
		reply := Reply{}
		if err := s.checkName(raw, h.SenderID); err != nil {
			reply.Refusal = err.Error()
		} else {
			reply = s.cfg.Admit(p, h)
		}
		if reply.Refusal != "" && s.refusals.First(h.SenderID+reply.Refusal) {
			s.cfg.Logger.Warn("refusing connection", "addr", raw.RemoteAddr().String(),
				"server", h.SenderID, "cluster_id", h.Cluster, "error", reply.Refusal)
		}
		accepted := writeFrame(conn, purposeReply, reply) == nil && reply.Refusal == ""
		if !accepted || !h.Keep || p != PurposeIdentity {
			return accepted && p == PurposeRaft
		}
	}
}

func (s *Stream) authenticate(conn net.Conn, timeout time.Duration) error {
	if s.cfg.Authenticate == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	return s.cfg.Authenticate(ctx, conn)
}

// receives reports whether an incoming connection may send a handshake. Any other is told why not.
func (s *Stream) receives(conn, raw net.Conn) bool {
	err := s.authenticate(raw, s.cfg.Timeout)
	if err == nil {
		return true
	}
	if errors.Is(err, os.ErrPermission) && s.refusals.First(err.Error()) {
		s.cfg.Logger.Warn("refusing connection", "addr", raw.RemoteAddr().String(), "error", err)
	} else { // such as a port check, which has closed its end already
		s.cfg.Logger.Debug("refusing connection", "addr", raw.RemoteAddr().String(), "error", err)
	}
	_ = conn.SetDeadline(time.Now().Add(s.cfg.Timeout))
	_ = writeFrame(conn, purposeReply, Reply{Refusal: err.Error()}) // the peer may be gone
	return false
}

// checkName returns an error if the peer's certificate names a different server than its handshake.
func (s *Stream) checkName(conn net.Conn, serverID string) error {
	if name := s.cfg.PeerName(conn); name != "" && name != identity.NameOf(serverID) {
		return fmt.Errorf("controller %s presented the certificate of %s", serverID, name)
	}
	return nil
}

// Accept returns the next admitted Raft connection.
func (s *Stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the advertised address.
func (s *Stream) Addr() net.Addr { return advertisedAddr(s.cfg.Advertise) }

// Isolate permanently closes the listener and all connections, so that the other servers can elect a leader. Accept
// keeps blocking until Close, which avoids a flood of errors in raft's log.
func (s *Stream) Isolate() {
	s.cancel()
	_ = s.listener.Close()
	s.mu.Lock()
	s.isolated = true
	s.mu.Unlock()
	s.Disconnect()
}

// Disconnect closes all connections, so that every peer must repeat the handshake.
func (s *Stream) Disconnect() {
	s.mu.Lock()
	open := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, conn := range open {
		_ = conn.Close()
	}
}

// Close isolates the stream, unblocks Accept and waits for the stream's goroutines.
func (s *Stream) Close() error {
	s.once.Do(func() {
		s.Isolate()
		close(s.closed)
	})
	s.wg.Wait()
	return nil
}

// advertisedAddr is a host:port as a net.Addr.
type advertisedAddr string

func (advertisedAddr) Network() string  { return "tcp" }
func (a advertisedAddr) String() string { return string(a) }
