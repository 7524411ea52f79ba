package pmi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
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
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("create the PMI socket of task %d: %w", rank, err)
	}
	_ = syscall.SetNonblock(pair[0], true) // cannot fail on a new socket
	ours, theirs := os.NewFile(uintptr(pair[0]), "pmi"), os.NewFile(uintptr(pair[1]), "pmi")
	return &session{server: s, rank: rank, conn: ours, done: make(chan struct{})}, theirs, nil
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
		// A program that writes something else to descriptor 3 is not an MPI program, and must not end the step.
		if errors.Is(err, errProtocol) && used {
			c.server.abort(c.rank, 1, err.Error())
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

// abort handles MPI_Abort. The message may be empty.
func (c *session) abort(exitCode, message string) {
	code, err := strconv.Atoi(exitCode)
	if err != nil {
		code = 1
	}
	c.server.abort(c.rank, code, abortMessage(c.rank, code, message))
}

func abortMessage(rank uint32, code int, detail string) string {
	message := fmt.Sprintf("task %d called MPI_Abort with code %d", rank, code)
	if detail != "" && detail != "N/A" {
		message += ": " + detail
	}
	return message
}
