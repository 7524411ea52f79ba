package direct

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/lobby"
)

const (
	readBuffer  = 64 << 10
	writeBuffer = 320 << 10

	probeInterval = 3 * time.Second // of TCP keepalive, and of watch
	probes        = 3               // unanswered ones until the peer counts as unreachable
)

var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, writeBuffer) }}

// socket is the TCP connection below TLS. It buffers both directions, because crypto/tls makes a system call for each
// record of 16 KiB.
type socket struct {
	net.Conn
	tcp      *net.TCPConn
	in       *bufio.Reader
	timedOut atomic.Bool

	mu  sync.Mutex
	out *bufio.Writer // guarded by mu; nil: writes are not buffered now
}

func newSocket(conn net.Conn) *socket {
	s := &socket{Conn: conn, in: bufio.NewReaderSize(conn, readBuffer)}
	if guest, ok := conn.(*lobby.Guest); ok {
		conn = guest.Conn
	}
	s.tcp = conn.(*net.TCPConn)
	// Without keepalive, watch still notices a lost peer at the next message.
	_ = s.tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: true, Idle: probeInterval, Interval: probeInterval, Count: probes,
	})
	return s
}

func (s *socket) Read(p []byte) (int, error) { return s.in.Read(p) }

func (s *socket) Write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out != nil {
		n, err = s.out.Write(p)
	} else {
		n, err = s.Conn.Write(p)
	}
	return n, s.note(err)
}

// note records a timeout, which the kernel reports only once: the reader then sees an ordinary end of file.
func (s *socket) note(err error) error {
	if errors.Is(err, unix.ETIMEDOUT) || errors.Is(err, unix.EHOSTUNREACH) {
		s.timedOut.Store(true)
	}
	return err
}

// coalesce buffers all writes while write runs.
func (s *socket) coalesce(write func() error) error {
	out := writers.Get().(*bufio.Writer)
	defer writers.Put(out)
	out.Reset(s.Conn)
	s.mu.Lock()
	s.out = out
	s.mu.Unlock()
	err := write()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out = nil
	return errors.Join(err, s.note(out.Flush()))
}

// closedByPeer reports whether a read error means that the peer has closed its end.
func (s *socket) closedByPeer(err error) bool {
	return !s.timedOut.Load() &&
		(errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, unix.ECONNRESET))
}

// watch closes the connection if sent data stays unacknowledged, which keepalive does not cover. TCP_USER_TIMEOUT
// would also close the link of a peer that is merely not reading, such as a stopped srun.
func (s *socket) watch(ctx context.Context) {
	raw, err := s.tcp.SyscallConn()
	if err != nil {
		return
	}
	for missed := 0; missed < probes; {
		if !retry.Tick(ctx, probeInterval) {
			return
		}
		silent := false
		_ = raw.Control(func(fd uintptr) { // fails only if the connection is closed
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			silent = err == nil && info.Unacked > 0 && int64(info.Last_ack_recv) >= probeInterval.Milliseconds()
		})
		if missed++; !silent {
			missed = 0
		}
	}
	_ = s.Close()
}
