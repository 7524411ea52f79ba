package shim

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// The helper that reads one user's output gets a socket for each request. On that, the agent sends a wire.ReadOutput, and
// then one of these bytes for each wire.OutputChunk that it wants.
const (
	mayGrow    byte = 0
	isComplete byte = 1
)

const (
	readerIdle      = 10 * time.Second // after which the helper exits
	maxHangingReads = 64
)

type readServer struct {
	spool *spool.Spool
	node  string
	calls userfs.Calls
	open  atomic.Int32 // requests
}

// serve returns when the agent is gone, or when it has nothing to do. It stays while a call hangs, since it may be unable
// to exit, and a new helper would not know of that call.
func (s *readServer) serve(control *net.UnixConn) {
	rights := make([]byte, unix.CmsgSpace(4))
	for {
		_ = control.SetReadDeadline(time.Now().Add(readerIdle)) // a closed connection fails below
		n, size, _, _, err := control.ReadMsgUnix(make([]byte, 1), rights)
		isBusy := s.open.Load() > 0 || len(s.calls.Waiting(0)) > 0
		if isTimeout(err) && isBusy {
			continue
		}
		if err != nil || n == 0 {
			return
		}
		if conn, err := receivedConn(rights[:size]); err == nil {
			s.open.Add(1)
			go s.serveRequest(conn)
		}
	}
}

func (s *readServer) serveRequest(conn *net.UnixConn) {
	defer s.open.Add(-1)
	defer conn.Close()
	in, request := bufio.NewReader(conn), &wire.ReadOutput{}
	if (protodelim.UnmarshalOptions{MaxSize: -1}).UnmarshalFrom(in, request) != nil {
		return
	}
	wanted, stopped := make(chan byte, 1), make(chan struct{})
	go func() {
		defer close(stopped)
		for mode, err := in.ReadByte(); err == nil; mode, err = in.ReadByte() {
			wanted <- mode // the agent sends no other before the answer
		}
	}()
	if last := s.sendChunks(conn, request, wanted, stopped); last != nil {
		_ = writeMessage(conn, last) // the agent may have lost interest
	}
}

// sendChunks returns the last chunk, or nil if the agent has stopped the request.
func (s *readServer) sendChunks(conn *net.UnixConn, request *wire.ReadOutput, wanted <-chan byte, stopped <-chan struct{}) *wire.OutputChunk {
	r, err := s.newReader(request)
	if err != nil {
		return failedChunk(&wire.OutputChunk{Offset: request.GetOffset()}, err)
	}
	scope, path := s.calls.Until(stopped), r.output.Path
	for {
		var mode byte
		select {
		case mode = <-wanted:
		case <-stopped:
			_ = scope.Do(path, r.close) // it was only read
			return nil
		}
		chunk, err := userfs.Get(scope, path, func() (*wire.OutputChunk, error) { return r.next(mode == isComplete) })
		if errors.As(err, new(*userfs.HangError)) {
			return nil // the garbage collector closes the file
		}
		if err != nil {
			chunk = failedChunk(chunk, err)
		}
		_ = writeMessage(conn, chunk) // stopped notices a closed connection
	}
}

func failedChunk(chunk *wire.OutputChunk, err error) *wire.OutputChunk {
	chunk.Done = true
	chunk.Error = wire.ValidText(err.Error())
	return chunk
}

func (s *readServer) newReader(request *wire.ReadOutput) (*outputReader, error) {
	if request.GetOffset() > math.MaxInt64 {
		return nil, fmt.Errorf("offset %d is out of range", request.GetOffset())
	}
	job, err := wire.ToJob(request.GetJob())
	if err != nil {
		return nil, err
	}
	output, err := FindOutput(s.spool, job, request.GetAccount(), cmp.Or(job.BatchHost(), s.node), request.GetStream())
	if err != nil {
		return nil, err
	}
	output.ForOther = request.GetForOther()
	hanging := s.calls.Abandoned()
	if slices.Contains(hanging, output.Path) {
		return nil, &userfs.HangError{Path: output.Path}
	}
	if len(hanging) >= maxHangingReads && !output.Spooled() {
		return nil, fmt.Errorf("%d reads of this user's output hang on %s: %w", len(hanging), s.node, &userfs.HangError{Path: hanging[0]})
	}
	return &outputReader{job: job, output: output, tail: request.GetTail(), offset: request.GetOffset()}, nil
}
