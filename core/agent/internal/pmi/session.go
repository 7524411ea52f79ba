package pmi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// maxLine bounds a PMI-1 request, and maxCommand a PMI-2 request.
const (
	maxLine    = 4096
	maxCommand = 1 << 16
)

const spawnUnsupported = "MPI_Comm_spawn is not supported under srun: start the program with mpiexec"

// errProtocol marks a request that cannot be answered.
var errProtocol = errors.New("PMI protocol error")

// session is the server's end of a task's socket. Its goroutine never waits for other ranks: a reply that depends on
// them is written by the goroutine that completes the operation.
type session struct {
	server *Server
	rank   uint32
	conn   *os.File
	done   chan struct{} // closed when serve returns
	inPMI2 bool          // only the serve goroutine
}

func newSession(s *Server, rank uint32) (*session, *os.File, error) {
	ours, theirs, err := socketPair(syscall.SOCK_STREAM)
	if err != nil {
		return nil, nil, fmt.Errorf("create the PMI socket of task %d: %w", rank, err)
	}
	return &session{server: s, rank: rank, conn: ours, done: make(chan struct{})}, theirs, nil
}

// socketPair returns a socket for this process, and its blocking peer for a child.
func socketPair(kind int) (ours, theirs *os.File, err error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, kind|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	_ = syscall.SetNonblock(pair[0], true) // cannot fail on a new socket
	return os.NewFile(uintptr(pair[0]), "pmi"), os.NewFile(uintptr(pair[1]), "pmi"), nil
}

func (c *session) serve() {
	defer close(c.done)
	defer c.conn.Close()
	defer context.AfterFunc(c.server.ctx, func() { _ = c.conn.Close() })()
	reader := bufio.NewReaderSize(c.conn, maxLine)
	for used := false; ; used = true {
		var err error
		if c.inPMI2 {
			err = c.servePMI2(reader)
		} else {
			err = c.servePMI1(reader)
		}
		if errors.Is(err, errProtocol) && used {
			c.server.abort(c.rank, 1, err.Error())
		} else if errors.Is(err, errProtocol) {
			// Not an MPI program: it uses descriptor 3 for something else, and must not die of SIGPIPE.
			_, _ = io.Copy(io.Discard, reader)
		}
		if err != nil {
			return
		}
	}
}

// drain handles the requests that an exited task has left in the socket, and ends the session.
func (c *session) drain() {
	_ = c.conn.SetWriteDeadline(time.Now())
	if raw, err := c.conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) })
	}
	<-c.done
}

// write ignores errors: they mean that the task has gone, which the reader sees too.
func (c *session) write(reply string) { _, _ = io.WriteString(c.conn, reply) }
