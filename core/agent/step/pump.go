package step

import (
	"bytes"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	firstChunk = 4 << 10
	maxChunk   = 256 << 10
	maxPipe    = 1 << 20 // the most that an unprivileged pipe holds
)

// pump passes a task's output from a pipe or a terminal to a sink.
type pump struct {
	file       *os.File // non-blocking
	to         *sink
	wholeLines bool          // hold back an unfinished line, so that the lines of different tasks do not mix
	done       chan struct{} // closed when run has returned

	mu      sync.Mutex // guards all below
	buffer  []byte
	held    int // bytes at its start
	stopped bool
}

func newPump(file *os.File, to *sink, wholeLines bool) *pump {
	return &pump{file: file, to: to, wholeLines: wholeLines, done: make(chan struct{})}
}

func (p *pump) run() {
	defer close(p.done)
	if raw, err := p.file.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool { // it ends with an error when the file is closed
			for {
				if n, err := p.pass(fd); n == 0 {
					return err != unix.EAGAIN
				}
			}
		})
	}
	p.flush()
}

// pass reads once. It returns 0 and EAGAIN if there is nothing to read now, and 0 otherwise at the end.
func (p *pump) pass(fd uintptr) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return 0, nil
	}
	if p.buffer == nil {
		p.buffer = make([]byte, firstChunk)
	}
	for err = unix.EINTR; err == unix.EINTR; {
		n, err = unix.Read(int(fd), p.buffer[p.held:])
	}
	if n <= 0 {
		return 0, err
	}
	data := p.buffer[:p.held+n]
	end := len(data)
	if last := lastLineEnd(data); p.wholeLines && (last >= 0 || len(data) < maxChunk) {
		end = last + 1
	}
	if end > 0 {
		p.to.write(data[:end])
	}
	if len(data) == len(p.buffer) && len(p.buffer) < maxChunk {
		if p.buffer = make([]byte, 4*len(p.buffer)); len(p.buffer) == maxChunk {
			_, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, maxChunk) // it only saves context switches
		}
	}
	p.held = copy(p.buffer, data[end:])
	return n, nil
}

// lastLineEnd also takes the carriage return of a progress bar for the end of a line.
func lastLineEnd(data []byte) int {
	last := bytes.LastIndexByte(data, '\n')
	if i := bytes.LastIndexByte(data[last+1:], '\r'); i >= 0 && last+2+i < len(data) {
		return last + 1 + i
	}
	return last
}

// drain passes on what is in the pipe now.
func (p *pump) drain() {
	if raw, err := p.file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			for total, n := 0, 1; n > 0 && total < maxPipe; total += n {
				n, _ = p.pass(fd)
			}
		})
	}
}

func (p *pump) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held > 0 {
		p.to.write(p.buffer[:p.held])
	}
	p.buffer, p.held, p.stopped = nil, 0, true
	p.to.flush()
}

// close ends the pump after a last drain.
func (p *pump) close() {
	p.drain()
	p.flush()
	_ = p.file.Close()
	<-p.done
}
