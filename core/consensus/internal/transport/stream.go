package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/lobby"
)

// maxStrangers bounds the connections that have not introduced themselves.
const maxStrangers = 256

// Config configures a Stream. All fields are required, and the callbacks run concurrently.
type Config struct {
	Listener  net.Listener // closed by the stream
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	PeerName  func(net.Conn) string // the server name in the peer's certificate; "" without TLS
	Advertise string                // host:port at which peers reach Listener
	Logger    hclog.Logger

	Timeout         time.Duration // for one handshake or RPC
	SnapshotTimeout time.Duration // for one read while a snapshot is being received

	// Greet returns the Hello for an outgoing Raft connection, or an error to prevent the connection.
	Greet func(targetID, targetAddress string) (Hello, error)
	// Admit handles an incoming handshake. A reply with a Refusal closes the connection.
	Admit func(Purpose, Hello) Reply
	// OnReply receives the reply to each outgoing handshake, including refusals.
	OnReply func(address string, reply Reply)
	// OnFailure is called if the listener fails permanently.
	OnFailure func(error)
}

// stream is the raft.StreamLayer: TCP, or whatever the listener and the dialler put on
// it, with a handshake in front that keeps strangers and other clusters out.
type Stream struct {
	listener *lobby.Listener
	cfg      Config

	Peers *PeerCache

	accepted          chan net.Conn // introduced connections for raft
	ReceivingSnapshot atomic.Bool   // whether raft's main loop reads a snapshot from one of them, and does nothing else
	ctx               context.Context
	cancel            context.CancelFunc
	closed            chan struct{} // closed by Close; raft's Accept returns then
	once              sync.Once
	wg                sync.WaitGroup

	mu      sync.Mutex
	conns   map[net.Conn]struct{} // guarded by mu; every open connection
	isCut   bool                  // guarded by mu
	refused map[string]string     // guarded by mu; sender -> last logged refusal
}

func New(cfg Config) *Stream {
	ctx, cancel := context.WithCancel(context.Background())
	return &Stream{
		listener: lobby.New(cfg.Listener, maxStrangers),
		cfg:      cfg,

		Peers: newDirectory(),

		accepted: make(chan net.Conn),
		ctx:      ctx,
		cancel:   cancel,
		closed:   make(chan struct{}),
		conns:    make(map[net.Conn]struct{}),
		refused:  make(map[string]string),
	}
}

// start begins to accept connections; Close waits for that to end as well.
func (s *Stream) Start() { s.wg.Go(s.serve) }

// serve accepts connections until the stream is cut or closed.
func (s *Stream) serve() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			if s.ctx.Err() != nil {
				return
			}
			if isTemporary(err) { // out of file descriptors, say
				s.cfg.Logger.Warn("cannot accept connections, retrying", "error", err)
				select {
				case <-time.After(100 * time.Millisecond):
				case <-s.ctx.Done():
				}
				continue
			}
			s.cfg.OnFailure(fmt.Errorf("accept on %s: %w", s.listener.Addr(), err))
			return
		}
		s.wg.Go(func() { s.welcome(conn.(*lobby.Guest)) })
	}
}

// isTemporary reports whether accepting may work again later: the process or the machine
// is short of something. Any other error is of a listener that is gone.
func isTemporary(err error) bool {
	for _, short := range []error{unix.EMFILE, unix.ENFILE, unix.ENOBUFS, unix.ENOMEM} {
		if errors.Is(err, short) {
			return true
		}
	}
	return false
}

// welcome does the handshake of an incoming connection and hands it to raft.
func (s *Stream) welcome(guest *lobby.Guest) {
	raw := guest.Conn
	conn, ok := s.track(guest)
	if !ok {
		return
	}
	_ = conn.SetDeadline(time.Now().Add(s.cfg.Timeout))
	var h Hello
	p, err := readFrame(conn, &h)
	if err != nil {
		s.cfg.Logger.Debug("closing connection that does not introduce itself", "addr", raw.RemoteAddr().String(), "error", err)
		_ = conn.Close()
		return
	}
	reply := Reply{}
	if err := s.checkName(raw, h.SenderID); err != nil {
		reply.Refusal = err.Error()
	} else {
		reply = s.cfg.Admit(p, h)
	}
	if reply.Refusal != "" {
		s.logRefusal(raw, h, reply.Refusal)
	}
	if err := writeFrame(conn, purposeAnswer, reply); err != nil || reply.Refusal != "" || p != PurposeRaft {
		_ = conn.Close()
		return
	}
	guest.LetIn(nil)
	_ = conn.SetDeadline(time.Time{})
	timer := time.NewTimer(s.cfg.Timeout)
	defer timer.Stop()
	select {
	case s.accepted <- answering{conn, s}:
	case <-timer.C: // raft is still starting; the dialler tries again
		_ = conn.Close()
	case <-s.ctx.Done():
		_ = conn.Close()
	}
}

// checkName returns an error if a connection is proven to be with another server than the one
// that speaks on it.
func (s *Stream) checkName(conn net.Conn, serverID string) error {
	if name := s.cfg.PeerName(conn); name != "" && name != identity.NameOf(serverID) {
		return fmt.Errorf("server %s speaks with the certificate of %s", serverID, name)
	}
	return nil
}

// logRefusal logs a refusal once for each sender and reason: raft tries again and again.
func (s *Stream) logRefusal(conn net.Conn, h Hello, reason string) {
	s.mu.Lock()
	known := s.refused[h.SenderID] == reason
	if len(s.refused) > 1024 {
		clear(s.refused) // strangers must not fill memory
	}
	s.refused[h.SenderID] = reason
	s.mu.Unlock()
	if !known {
		s.cfg.Logger.Warn("refusing connection", "addr", conn.RemoteAddr().String(),
			"server", h.SenderID, "cluster_id", h.Cluster, "error", reason)
	}
}

// Accept returns the next connection that was introduced, for raft.
func (s *Stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the advertised address.
func (s *Stream) Addr() net.Addr { return advertised(s.cfg.Advertise) }

// cutOff ends every connection and lets none begin: the others elect without this
// member. Accept goes on waiting, so that raft does not log what it cannot help.
func (s *Stream) Isolate() {
	s.cancel()
	_ = s.listener.Close()
	s.mu.Lock()
	s.isCut = true
	s.mu.Unlock()
	s.Disconnect()
}

// disconnect ends every open connection, so that each peer has to pass the gate again.
func (s *Stream) Disconnect() {
	s.mu.Lock()
	open := make([]net.Conn, 0, len(s.conns))
	for conn := range s.conns {
		open = append(open, conn)
	}
	s.mu.Unlock()
	for _, conn := range open {
		_ = conn.Close()
	}
}

// Close cuts the stream off and ends Accept. It waits for handshakes, which the cut ends.
func (s *Stream) Close() error {
	s.once.Do(func() {
		s.Isolate()
		close(s.closed)
	})
	s.wg.Wait()
	return nil
}

// advertised is a host:port as a net.Addr.
type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }
