package pmi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/agent/pmix"
)

// maxHelperMessage bounds what one node contributes to a fence.
const maxHelperMessage = 1 << 30

// helper is a running rowel-pmix. Its source describes the messages.
type helper struct {
	pmix        *pmixServer
	messages    *os.File
	connections *os.File
	address     string // of libpmix's listener
	calls       calls
}

// startHelper returns when the helper can take connections. The helper runs until the Server is closed.
func startHelper(p *pmixServer) (*helper, error) {
	program, err := p.program()
	if err != nil {
		return nil, err
	}
	s, h := p.server, &helper{pmix: p}
	ready := make(chan error, 2)
	if !s.spawn(func() {
		err := h.run(program, ready)
		err = fmt.Errorf("PMIx helper %s failed: %w", program, err)
		ready <- err
		p.fail(err)
	}) {
		return nil, net.ErrClosed
	}
	return h, <-ready
}

// run returns the reason why the helper has ended.
func (h *helper) run(program string, ready chan<- error) error {
	s := h.pmix.server
	if err := h.pmix.shm.moveToMemory(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.step.Dir, "pmix.")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var messages, connections *os.File
	if h.messages, messages, err = socketPair(syscall.SOCK_STREAM); err != nil {
		return err
	}
	defer h.messages.Close()
	if h.connections, connections, err = socketPair(syscall.SOCK_SEQPACKET); err != nil {
		return errors.Join(err, messages.Close())
	}
	defer h.connections.Close()

	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	var output firstBytes
	command := exec.CommandContext(ctx, program, "serve", pmix.Protocol)
	// The job's variables are meant for its MPI library, whose libpmix may be another version. hwloc's plugins would
	// probe GPUs and displays, and its other components every PCI device and CPU. Tasks do not get this topology.
	command.Env = []string{
		"HOME=" + dir, "TMPDIR=" + dir, "PMIX_MCA_gds=hash", "PMIX_MCA_psec=native,none", "HWLOC_PLUGINS_PATH=" + dir,
		"HWLOC_COMPONENTS=no_os,stop",
		// libpmix allocates kilobytes for every rank of the step. A thread's arena would grow by a system call for each page.
		"GLIBC_TUNABLES=glibc.malloc.arena_max=1",
	}
	command.Stdout, command.Stderr, command.ExtraFiles = &output, &output, []*os.File{messages, connections}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel, command.WaitDelay = h.messages.Close, 3*time.Second
	if err := errors.Join(command.Start(), messages.Close(), connections.Close()); err != nil {
		return err
	}
	h.send(s.step.startMessage(dir)...)
	err = h.serve(ready)
	stop()
	_ = command.Wait() // ProcessState has the outcome
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		err = errors.New(command.ProcessState.String())
	}
	if text := bytes.TrimSpace(output); len(text) > 0 {
		err = fmt.Errorf("%w: %s", err, text)
	}
	return err
}

func (h *helper) serve(ready chan<- error) error {
	raw, err := h.messages.SyscallConn()
	if err != nil {
		return err
	}
	requests := newInbox(raw)
	defer requests.stop()
	h.pmix.requests.Store(requests)
	reader := bufio.NewReader(requests)
	for {
		fields, err := readMessage(reader)
		switch {
		case err != nil:
			return err
		case fields[0] == "ready" && h.address == "":
			h.address = fields[1]
			ready <- nil
		case fields[0] == "reply":
			h.pmix.server.spawn(func() { h.calls.finish(fields[1], fields[2:]) })
		case len(fields) == 5:
			h.dispatch(fields[0], fields[1], fields[2], fields[3], fields[4])
		default:
			return fmt.Errorf("unexpected message %.40q", fields[0])
		}
	}
}

// dispatch handles a request without writing to the helper, which may itself be blocked in a write.
func (h *helper) dispatch(operation, id, ranks, a, b string) {
	spawn := h.pmix.server.spawn
	reply := func(result []string) { h.send(append([]string{"reply", id}, result...)...) }
	if operation == "connected" || operation == "finalized" {
		// These must keep their order, because a client need not wait for the reply to the first.
		h.pmix.handle(operation, ranks, a, b, func(result []string) { spawn(func() { reply(result) }) })
		return
	}
	spawn(func() { h.pmix.handle(operation, ranks, a, b, reply) })
}

// readMessage returns at least two fields.
func readMessage(reader io.Reader) ([]string, error) {
	var size uint32
	if err := binary.Read(reader, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxHelperMessage {
		return nil, fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, maxHelperMessage)
	}
	var data bytes.Buffer
	if _, err := io.CopyN(&data, reader, int64(size)); err != nil {
		return nil, err
	}
	fields, err := decode(data.Bytes())
	if err == nil && len(fields) < 2 {
		err = errors.New("truncated message")
	}
	return fields, err
}

// send ignores errors: they mean that the helper has ended, which run reports.
func (h *helper) send(fields ...string) {
	size := binary.BigEndian.AppendUint32(nil, uint32(encodedSize(fields)))
	_, _ = h.messages.Write(appendFields(size, fields...))
}

// pass hands a task's connection to libpmix, as the helper's accept function describes.
func (h *helper) pass(conn *net.TCPConn) error {
	file, err := conn.File()
	if err != nil {
		return fmt.Errorf("pass a connection to the PMIx helper: %w", err)
	}
	defer file.Close()
	_ = syscall.SetNonblock(int(file.Fd()), false) // as accept would return it
	rights := syscall.UnixRights(int(file.Fd()))
	raw, err := h.connections.SyscallConn()
	if err == nil {
		var sendErr error
		err = raw.Write(func(fd uintptr) bool {
			sendErr = syscall.Sendmsg(int(fd), []byte{0}, rights, nil, syscall.MSG_NOSIGNAL)
			return !errors.Is(sendErr, syscall.EAGAIN)
		})
		err = errors.Join(err, sendErr)
	}
	if err == nil {
		var wake net.Conn
		if wake, err = new(net.Dialer).DialContext(h.pmix.server.ctx, "tcp4", h.address); err == nil {
			return wake.Close()
		}
	}
	return fmt.Errorf("pass a connection to the PMIx helper: %w", err)
}

// firstBytes keeps the beginning of what is written to it.
type firstBytes []byte

func (b *firstBytes) Write(data []byte) (int, error) {
	*b = append(*b, data[:min(len(data), 2000-len(*b))]...)
	return len(data), nil
}
