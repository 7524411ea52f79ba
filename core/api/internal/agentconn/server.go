package agentconn

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	minKeepalive     = 2 * time.Second
	maxKeepalive     = 15 * time.Second
	keepalivePerNode = 500 * time.Microsecond

	standbyPerNode    = 5 * time.Millisecond // spreads the handshakes of standby connections
	paddedPerInterval = 64                   // keepalives of all streams together, on average

	writeTimeout = time.Second // of the response to the upgrade, and of the end frame
)

// KeepaliveInterval returns the longest silence towards each agent. It grows with the cluster, so that keepalives take
// a bounded share of the leader's time.
func KeepaliveInterval(nodes int) time.Duration {
	return min(max(time.Duration(nodes)*keepalivePerNode, minKeepalive), maxKeepalive)
}

// Requested reports whether a request asks for the upgrade.
func Requested(r *http.Request) bool { return r.ProtoMajor == 1 && r.Header.Get("Upgrade") == Protocol }

// Server is the controller's end of a stream. One goroutine may send while another receives.
type Server struct {
	conn      net.Conn
	in        *bufio.Reader
	nodes     func() int
	followers func() string // their API addresses, separated by spaces

	mu        sync.Mutex    // held while a frame is written
	timer     *time.Timer   // guarded by mu; of the next keepalive, nil before Start
	announced time.Duration // guarded by mu; the interval in the last keepalive
	told      string        // guarded by mu; the followers in the last standby frame, "?" before the first
	broken    bool          // guarded by mu; no further frame can be written
}

// Accept takes over a request's connection. It sends nothing more until Start. The caller must call End.
func Accept(w http.ResponseWriter, r *http.Request, nodes func() int, followers func() string) (*Server, error) {
	response := "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + Protocol + "\r\n" +
		paddingHeader + ": " + strings.Repeat("x", paddingBytes) + "\r\n\r\n"
	clear(r.Header[paddingHeader]) // the values of all headers share one array
	r.Header.Del(paddingHeader)    // the session keeps the headers
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	if buffered.Reader.Buffered() > 0 {
		_ = closeNow(conn)
		return nil, errors.New("the agent sent data before the upgrade")
	}
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := io.WriteString(conn, response); err != nil {
		_ = closeNow(conn)
		return nil, err
	}
	_ = conn.SetDeadline(time.Time{})
	return &Server{conn: conn, in: bufio.NewReaderSize(conn, bufferBytes), nodes: nodes, followers: followers, told: "?"}, nil
}

// Start sends a keepalive, which invites the agent to register, and another after each interval of silence. The
// interval depends on the number of nodes. Further calls do nothing.
func (s *Server) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer == nil && !s.broken {
		rpc.LimitUnacknowledged(s.conn, KeepaliveInterval(s.nodes()))
		s.timer = time.AfterFunc(maxKeepalive, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.keepalive()
		})
		s.keepalive()
	}
}

// AwaitAgent returns once the agent has sent something, or with the connection's error.
func (s *Server) AwaitAgent() error {
	_, err := s.in.Peek(1)
	return err
}

func encodeKeepalive(interval time.Duration, padded bool) []byte {
	body := binary.BigEndian.AppendUint32(nil, uint32(interval.Milliseconds()))
	if padded {
		body = append(body, make([]byte, paddingBytes)...)
	}
	return encodeFrame(keepaliveFrame, body)
}

// keepalive requires mu.
func (s *Server) keepalive() {
	nodes := s.nodes()
	s.announced = KeepaliveInterval(nodes)
	_ = s.write(encodeKeepalive(s.announced, rand.IntN(max(1, nodes)) < paddedPerInterval)) // Receive fails too
}

// write requires mu.
func (s *Server) write(frame []byte) error {
	if s.broken || s.timer == nil {
		return net.ErrClosed
	}
	if followers := s.followers(); followers != s.told && (s.told != "?" || frame[0] == messageFrame) { // first with the welcome
		s.told = followers
		within := binary.BigEndian.AppendUint32(nil, uint32(int64(s.nodes())*standbyPerNode.Milliseconds()))
		frame = append(encodeFrame(standbyFrame, append(within, followers...)), frame...)
	}
	s.timer.Reset(s.announced)
	_, err := s.conn.Write(frame)
	s.broken = err != nil
	return err
}

// Send blocks while the agent does not read, until Abort.
func (s *Server) Send(message *wire.ControllerMessage) error {
	frame, err := encodeMessage(message)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.write(frame)
}

// Receive returns the next message, or io.EOF after the last.
func (s *Server) Receive() (*wire.AgentMessage, error) {
	for {
		kind, body, err := readFrame(s.in)
		if err != nil {
			return nil, err
		}
		if kind == messageFrame {
			message := new(wire.AgentMessage)
			return message, decodeMessage(body, message)
		}
	}
}

// Abort makes every Send and Receive fail, also those in progress.
func (s *Server) Abort() { _ = s.conn.SetDeadline(time.Unix(1, 0)) }

// End tells the agent the cause, unless that is nil, and closes the connection.
func (s *Server) End(cause error) {
	_ = s.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	s.mu.Lock()
	defer s.mu.Unlock()
	if cause != nil && !errors.Is(cause, io.EOF) {
		_ = s.write(encodeEnding(cause)) // the agent may be gone
	}
	s.broken = true
	if s.timer != nil {
		s.timer.Stop()
	}
	_ = closeNow(s.conn)
}

// closeNow closes a connection without TLS's closing alert, which can block. Frames delimit themselves.
func closeNow(conn net.Conn) error {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	return conn.Close()
}
