package shim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// Readers reads jobs' output for an agent, in one helper process for each user. It is safe for concurrent use.
type Readers struct {
	Command func() []string // that of Start
	Spool   *spool.Spool
	Node    string

	mu      sync.Mutex
	helpers map[uint32]*net.UnixConn // guarded by mu; by UID
}

// Reading is one request. It is for one goroutine.
type Reading struct {
	open    func() error // connects it to a helper
	conn    *net.UnixConn
	in      *bufio.Reader
	stop    func() bool
	started bool // a helper has answered
}

// Open begins a request, which ends with ctx or Close.
func (r *Readers) Open(ctx context.Context, request *wire.ReadOutput) *Reading {
	reading := &Reading{}
	reading.open = func() error {
		reading.Close()
		conn, err := r.connect(request.GetJob().GetSpec().GetUid())
		if err != nil {
			return err
		}
		reading.conn, reading.in = conn, bufio.NewReader(conn)
		reading.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
		return writeMessage(conn, request)
	}
	return reading
}

// Next returns the next chunk of the output, which has no data if there is none now. The last one is Done, and may have an
// error. complete says that no more output is to be waited for.
func (r *Reading) Next(complete bool) (chunk *wire.OutputChunk, err error) {
	if r.started {
		return r.ask(complete)
	}
	r.started = true
	for range 2 { // an idle helper may just have exited
		if err = r.open(); err == nil {
			chunk, err = r.ask(complete)
		}
		if err == nil || errors.Is(err, net.ErrClosed) {
			break
		}
	}
	return chunk, err
}

func (r *Reading) ask(complete bool) (*wire.OutputChunk, error) {
	mode := mayGrow
	if complete {
		mode = isComplete
	}
	_, _ = r.conn.Write([]byte{mode}) // a helper that has refused the request has left its answer
	chunk := &wire.OutputChunk{}
	if err := protodelim.UnmarshalFrom(r.in, chunk); err != nil {
		return nil, fmt.Errorf("the process that reads the output has exited: %w", err)
	}
	return chunk, nil
}

// Close ends the request, and does not wait for a call that hangs.
func (r *Reading) Close() {
	if r.conn != nil {
		r.stop()
		_ = r.conn.Close()
	}
}

// connect returns a new connection to a user's helper.
func (r *Readers) connect(uid uint32) (*net.UnixConn, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	if err := r.pass(uid, theirs); err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	return ours, nil
}

func (r *Readers) pass(uid uint32, socket *os.File) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	send := func(helper *net.UnixConn) error {
		_ = helper.SetWriteDeadline(time.Now().Add(helloTimeout)) // a closed connection fails below
		_, _, err := helper.WriteMsgUnix([]byte{0}, unix.UnixRights(int(socket.Fd())), nil)
		return err
	}
	if helper := r.helpers[uid]; helper != nil {
		if err := send(helper); err == nil || isTimeout(err) {
			return err
		}
	}
	helper, err := startHelper(r.Command(), r.Spool, readHelper+r.Node)
	if err != nil {
		return err
	}
	lazymap.Set(&r.helpers, uid, helper)
	go r.forgetAtExit(uid, helper)
	return send(helper)
}

func (r *Readers) forgetAtExit(uid uint32, helper *net.UnixConn) {
	_, _ = io.Copy(io.Discard, helper) // it sends nothing
	_ = helper.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.helpers[uid] == helper {
		delete(r.helpers, uid)
	}
}

// Close tells the helpers to exit.
func (r *Readers) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, helper := range r.helpers {
		_ = helper.Close()
	}
}
