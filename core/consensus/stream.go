package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/lobby"
)

// maxStrangers bounds the connections that have not introduced themselves.
const maxStrangers = 256

// stream is the raft.StreamLayer: TCP, or whatever the listener and the dialler put on
// it, with a handshake in front that keeps strangers and other clusters out.
type stream struct {
	listener *lobby.Listener
	dial     func(ctx context.Context, address string) (net.Conn, error)
	peerName func(net.Conn) string
	address  string // advertised
	timeout  time.Duration
	patience time.Duration // with a leader that sends a snapshot, to be over before the main loop counts as stalled
	logger   hclog.Logger
	gate     gate

	directory *directory

	accepted  chan net.Conn // introduced connections for raft
	receiving atomic.Bool   // whether raft's main loop reads a snapshot from one of them, and does nothing else
	ctx       context.Context
	cancel    context.CancelFunc
	closed    chan struct{} // closed by Close; raft's Accept returns then
	once      sync.Once
	wg        sync.WaitGroup

	mu      sync.Mutex
	conns   map[net.Conn]struct{} // guarded by mu; every open connection
	isCut   bool                  // guarded by mu
	refused map[string]string     // guarded by mu; sender -> last logged refusal
}

// gate decides who may connect. The member is it.
type gate interface {
	// hello returns what this member says to the target when it dials for Raft.
	hello(targetID, targetAddress string) (hello, error)
	// admit answers a hello. An answer with a Refusal ends the connection.
	admit(p purpose, h hello) answer
	// met is told who answers at an address that this member dialled.
	met(address string, a answer)
	// failed is told that the listener broke.
	failed(err error)
}

func newStream(cfg Config, g gate) *stream {
	ctx, cancel := context.WithCancel(context.Background())
	return &stream{
		listener: lobby.New(cfg.Listener, maxStrangers),
		dial:     cfg.Dial,
		peerName: cfg.PeerName,
		address:  cfg.Advertise,
		timeout:  cfg.Timing.Transport,
		patience: min(cfg.Timing.Transport, cfg.Timing.Stall/2),
		logger:   cfg.Logger.Named("transport"),
		gate:     g,

		directory: newDirectory(),

		accepted: make(chan net.Conn),
		ctx:      ctx,
		cancel:   cancel,
		closed:   make(chan struct{}),
		conns:    make(map[net.Conn]struct{}),
		refused:  make(map[string]string),
	}
}

// start begins to accept connections; Close waits for that to end as well.
func (s *stream) start() { s.wg.Go(s.serve) }

// serve accepts connections until the stream is cut or closed.
func (s *stream) serve() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			if s.ctx.Err() != nil {
				return
			}
			if isTemporary(err) { // out of file descriptors, say
				s.logger.Warn("cannot accept connections, retrying", "error", err)
				pause(s.ctx, 100*time.Millisecond)
				continue
			}
			s.gate.failed(fmt.Errorf("accept on %s: %w", s.listener.Addr(), err))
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
func (s *stream) welcome(guest *lobby.Guest) {
	raw := guest.Conn
	conn, ok := s.track(guest)
	if !ok {
		return
	}
	_ = conn.SetDeadline(time.Now().Add(s.timeout))
	var h hello
	p, err := readFrame(conn, &h)
	if err != nil {
		s.logger.Debug("closing connection that does not introduce itself", "addr", raw.RemoteAddr().String(), "error", err)
		_ = conn.Close()
		return
	}
	reply := answer{}
	if err := s.checkName(raw, h.SenderID); err != nil {
		reply.Refusal = err.Error()
	} else {
		reply = s.gate.admit(p, h)
	}
	if reply.Refusal != "" {
		s.logRefusal(raw, h, reply.Refusal)
	}
	if err := writeFrame(conn, purposeAnswer, reply); err != nil || reply.Refusal != "" || p != purposeRaft {
		_ = conn.Close()
		return
	}
	guest.LetIn(nil)
	_ = conn.SetDeadline(time.Time{})
	timer := time.NewTimer(s.timeout)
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
func (s *stream) checkName(conn net.Conn, serverID string) error {
	if name := s.peerName(conn); name != "" && name != nameOf(serverID) {
		return fmt.Errorf("server %s speaks with the certificate of %s", serverID, name)
	}
	return nil
}

// logRefusal logs a refusal once for each sender and reason: raft tries again and again.
func (s *stream) logRefusal(conn net.Conn, h hello, reason string) {
	s.mu.Lock()
	known := s.refused[h.SenderID] == reason
	if len(s.refused) > 1024 {
		clear(s.refused) // strangers must not fill memory
	}
	s.refused[h.SenderID] = reason
	s.mu.Unlock()
	if !known {
		s.logger.Warn("refusing connection", "addr", conn.RemoteAddr().String(),
			"server", h.SenderID, "cluster_id", h.Cluster, "error", reason)
	}
}

// Dial connects to a server for raft and introduces this member. The address is what
// qualify made: the ID of the server that is meant, and where it is. A server that was
// found elsewhere is tried there as well: the log can be behind the world, and only who
// reaches a quorum can change it.
func (s *stream) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, address := unqualify(target)
	elsewhere := s.directory.elsewhere(id)
	if elsewhere == "" || elsewhere == address {
		return s.dialServer(id, address, timeout)
	}
	return s.dialEither(id, address, elsewhere, timeout)
}

// dialEither connects to the server at the first of two addresses that is its.
func (s *stream) dialEither(id, home, elsewhere string, timeout time.Duration) (net.Conn, error) {
	type dialled struct {
		address string
		conn    net.Conn
		err     error
	}
	results := make(chan dialled, 2)
	for _, address := range []string{home, elsewhere} {
		go func() { // ends with the stream at the latest
			conn, err := s.dialServer(id, address, timeout)
			results <- dialled{address, conn, err}
		}()
	}
	first := <-results
	if first.err != nil {
		first = <-results
		return first.conn, first.err
	}
	if first.address == home {
		s.directory.settle(id)
	}
	go func() {
		if late := <-results; late.conn != nil {
			_ = late.conn.Close()
		}
	}()
	return first.conn, nil
}

// dialServer connects to the server with the ID at one address.
func (s *stream) dialServer(id, address string, timeout time.Duration) (net.Conn, error) {
	h, err := s.gate.hello(id, address)
	if err != nil {
		return nil, err
	}
	conn, reply, err := s.introduce(address, purposeRaft, h, timeout)
	if err != nil {
		return nil, err
	}
	if reply.Cluster != h.Cluster || reply.ServerID != id {
		_ = conn.Close()
		return nil, fmt.Errorf("%s is server %s of cluster %q, not %s of cluster %q",
			address, reply.ServerID, reply.Cluster, id, h.Cluster)
	}
	return conn, nil
}

// ask does a handshake that is not for raft and closes the connection. A refusal is an
// error; the answer then still says who refused.
func (s *stream) ask(address string, p purpose, h hello) (answer, error) {
	conn, reply, err := s.introduce(address, p, h, s.timeout)
	if err != nil {
		return reply, err
	}
	_ = conn.Close()
	return reply, nil
}

func (s *stream) introduce(address string, p purpose, h hello, timeout time.Duration) (net.Conn, answer, error) {
	var reply answer
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	raw, err := s.dial(ctx, address)
	if err != nil {
		return nil, reply, fmt.Errorf("connect to %s: %w", address, err)
	}
	conn, ok := s.track(raw)
	if !ok {
		return nil, reply, net.ErrClosed
	}
	_ = conn.SetDeadline(time.Now().Add(timeout))
	err = writeFrame(conn, p, h)
	if err == nil {
		_, err = readFrame(conn, &reply)
	}
	if err == nil && reply.ServerID != "" {
		err = s.checkName(raw, reply.ServerID)
	}
	if err == nil {
		s.directory.answered(reply)
		s.gate.met(address, reply)
	}
	if err == nil && reply.Refusal != "" {
		err = errors.New(reply.Refusal)
	}
	if err != nil {
		_ = conn.Close()
		return nil, reply, fmt.Errorf("introduce to %s: %w", address, err)
	}
	_ = conn.SetDeadline(time.Time{})
	return conn, reply, nil
}

// Accept returns the next connection that was introduced, for raft.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the advertised address.
func (s *stream) Addr() net.Addr { return advertised(s.address) }

// cutOff ends every connection and lets none begin: the others elect without this
// member. Accept goes on waiting, so that raft does not log what it cannot help.
func (s *stream) cutOff() {
	s.cancel()
	_ = s.listener.Close()
	s.mu.Lock()
	s.isCut = true
	s.mu.Unlock()
	s.disconnect()
}

// disconnect ends every open connection, so that each peer has to pass the gate again.
func (s *stream) disconnect() {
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
func (s *stream) Close() error {
	s.once.Do(func() {
		s.cutOff()
		close(s.closed)
	})
	s.wg.Wait()
	return nil
}

// advertised is a host:port as a net.Addr.
type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// qualify puts the ID of the server that is meant into its address, for Dial to find:
// raft's stream layer is told addresses alone. Names and addresses have no "@".
func qualify(id raft.ServerID, address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + address
}

func unqualify(target raft.ServerAddress) (id, address string) {
	id, address, found := strings.Cut(string(target), "@")
	if !found {
		return "", string(target)
	}
	return id, address
}

// pause waits for d or until ctx is done.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
