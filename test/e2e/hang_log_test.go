package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// interceptLog has the reader of a daemon's standard error call read in place of reading on. It returns once that has
// happened, with a descriptor that writes to the same pipe without blocking.
func (p *process) interceptLog(read func() error) (pipe int, err error) {
	path := fmt.Sprintf("/proc/%d/fd/2", p.cmd.Process.Pid)
	pipe, err = syscall.Open(path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	called := make(chan struct{})
	announce := sync.OnceFunc(func() { close(called) })
	p.log.beforeWrite.Store(new(func() error {
		announce()
		return read()
	}))
	_, _ = syscall.Write(pipe, []byte("\n")) // if the pipe is full or closed, the reader needs no prompt
	select {
	case <-called:
	case <-p.done:
	}
	return pipe, nil
}

// blockLog stops reading a daemon's standard error, and fills the pipe. That lasts until end is called, or the daemon exits.
func (p *process) blockLog() (end func()) {
	p.t.Helper()
	ended, pid := make(chan struct{}), p.cmd.Process.Pid
	pipe, err := p.interceptLog(func() error {
		for alive(pid) { // exec.Cmd.Wait waits for this reader
			select {
			case <-ended:
				return nil
			case <-time.After(50 * time.Millisecond):
			}
		}
		return nil
	})
	if err != nil && alive(pid) {
		p.t.Fatal(err)
	}
	if err != nil {
		return func() {}
	}
	defer syscall.Close(pipe)
	_, _ = unix.FcntlInt(uintptr(pipe), unix.F_SETPIPE_SZ, 4096) // only to keep the filler short
	for _, filler := range []string{strings.Repeat(" ", 4095) + "\n", " "} {
		for err = nil; err == nil; {
			_, err = syscall.Write(pipe, []byte(filler))
		}
	}
	return endOnce(p.t, func() { close(ended) })
}

// breakLog closes the reading end of a daemon's standard error, so that a write raises SIGPIPE.
func (p *process) breakLog() {
	p.t.Helper()
	pipe, err := p.interceptLog(func() error { return io.ErrClosedPipe })
	if err != nil {
		p.t.Fatal(err)
	}
	defer syscall.Close(pipe)
	eventually(p.t, hangTimeout, "the pipe has no reader", func() bool {
		_, err := syscall.Write(pipe, []byte("\n"))
		return errors.Is(err, syscall.EPIPE)
	})
	p.log.beforeWrite.Store(nil)
}

// TestUnreadLogsCostOnlyLines takes the logs of all daemons away, and then gives each of them something to log.
func TestUnreadLogsCostOnlyLines(t *testing.T) {
	t.Parallel()
	losses := map[string]func(*process){"full": func(p *process) { p.blockLog() }, "closed": (*process).breakLog}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, "")
			agent := c.addAgent("n1", 64)
			jobs := c.newJobStream(c.script("probe", ""))
			lose(agent)
			for _, r := range c.replicas {
				lose(r.process)
			}
			first := c.leader()
			first.wantCleanStop(hangTimeout)
			jobs.wantJob(hangTimeout, "with the next leader")
			agent.wantCleanStop(hangTimeout)

			// A leader that has lost its quorum must say so.
			survivor := c.leader()
			for _, r := range c.replicas {
				if r != first && r != survivor {
					r.kill()
				}
			}
			eventually(t, hangTimeout, "/readyz answers 503", func() bool {
				code, _ := survivor.readyz(t.Context())
				return code == http.StatusServiceUnavailable
			})
			survivor.signal(syscall.SIGABRT)
			if code := survivor.wait(hangTimeout); code != core.ExitCoreDied {
				t.Errorf("the crashed controller exited %d, want 70", code)
			}
		})
	}
}

const debugLog = "log { level = \"debug\" }\n"

// provokedLine is logged for each connection of provokeLines. With its time and values it takes over 128 bytes.
const provokedLine = "closing connection without a valid handshake"

// provokeLines connects to the Raft port n times, and hangs up. Each line is logged before the controller closes its side.
func (r *replica) provokeLines(n int) {
	r.t.Helper()
	const atOnce = 20 // on a busy machine, each wait for the controller takes milliseconds
	for ; n > 0; n -= atOnce {
		var conns []net.Conn
		for range min(n, atOnce) {
			conn, err := net.DialTimeout("tcp", r.raft, hangTimeout)
			if err != nil {
				r.t.Fatal(err)
			}
			_ = conn.SetDeadline(time.Now().Add(hangTimeout))
			_ = conn.(*net.TCPConn).CloseWrite()
			conns = append(conns, conn)
		}
		for _, conn := range conns {
			_, err := io.Copy(io.Discard, conn)
			_ = conn.Close()
			if err != nil {
				r.t.Fatalf("the controller did not close a connection: %v", err)
			}
		}
	}
}

func TestDroppedLogLinesAreCounted(t *testing.T) {
	t.Parallel()
	const lines = 10_000 // more than the queue's 1 MiB
	c := newCluster(t, 1, debugLog)
	c.addAgent("n1", 64)
	r := c.replicas[0]
	end := r.blockLog()
	r.provokeLines(lines)
	c.newJobStream(c.script("probe", "")).wantJob(hangTimeout, "with a full queue")
	end()
	r.awaitLogged("log lines were dropped")
	r.wantCleanStop(hangTimeout)

	log, dropped := r.log.String(), 0
	for _, found := range regexp.MustCompile(`log lines were dropped.* lines=(\d+)`).FindAllStringSubmatch(log, -1) {
		n, _ := strconv.Atoi(found[1]) // digits
		dropped += n
	}
	const otherLines = 200 // at most, meanwhile
	missing := lines - strings.Count(log, provokedLine)
	if missing <= 0 || dropped < missing || dropped > missing+otherLines {
		t.Errorf("%d of %d lines are missing, and the log reports %d", missing, lines, dropped)
	}
}

func TestLogThatIsReadLosesNoLine(t *testing.T) {
	t.Parallel()
	const lines = 500
	for _, ending := range []struct {
		signal syscall.Signal
		code   int
		last   string
	}{
		{signal: syscall.SIGTERM, code: 0, last: "component stopped"},
		{signal: syscall.SIGABRT, code: core.ExitCoreDied, last: "kind=crash"},
	} {
		r := newCluster(t, 1, debugLog).replicas[0]
		daemon := r.daemon()
		r.provokeLines(lines)
		if err := syscall.Kill(daemon, ending.signal); err != nil {
			t.Fatal(err)
		}
		code := r.wait(hangTimeout)
		log := r.log.String()
		if code != ending.code || !strings.Contains(log, ending.last) {
			t.Errorf("%v: exit code %d, want %d after a line with %q", ending.signal, code, ending.code, ending.last)
		}
		if got := strings.Count(log, provokedLine); got != lines {
			t.Errorf("%v: the log has %d of %d lines", ending.signal, got, lines)
		}
	}
}
