package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// process is one rowel daemon.
type process struct {
	t      testing.TB
	binary string
	args   []string
	log    *logBuffer
	attr   *syscall.SysProcAttr // may be nil

	launcher []string // a command that executes the binary with the arguments that follow it; may be nil

	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has ended
}

// start runs `rowel args…` until the test ends.
func start(t testing.TB, name string, args ...string) *process {
	t.Helper()
	return startVersion(t, rowel, name, args...)
}

// startVersion is start for a binary that is not the one under test.
func startVersion(t testing.TB, binary, name string, args ...string) *process {
	t.Helper()
	p := &process{t: t, binary: binary, args: args, log: &logBuffer{}}
	p.start()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, p.log.tail(60))
		}
	})
	return p
}

func (p *process) start() {
	p.t.Helper()
	p.cmd = exec.Command(p.binary, p.args...)
	if p.launcher != nil {
		p.cmd = exec.Command(p.launcher[0], slices.Concat(p.launcher[1:], p.args)...)
	}
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.SysProcAttr = p.log, p.log, p.attr
	p.cmd.WaitDelay = 100 * time.Millisecond // a child that its disk holds back keeps the pipe
	p.cmd.Env = append(os.Environ(), "ROWEL_ADDR=", "ROWEL_CODE_CACHE="+testguest.CodeCache(p.t))
	if err := p.cmd.Start(); err != nil {
		p.t.Fatalf("start rowel %s: %v", strings.Join(p.args, " "), err)
	}
	done := make(chan struct{})
	p.done = done
	cmd := p.cmd
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
}

// daemon returns the process that does the work: the child of the guard that rowel
// started first, or the process itself where there is none. An agent's children are the
// shims of its jobs, which outlive it.
func (p *process) daemon() int {
	p.t.Helper()
	pid := p.cmd.Process.Pid
	if p.args[0] == "agent" {
		return pid
	}
	if children := childrenOf(p.t, pid); len(children) > 0 {
		return children[0]
	}
	return pid
}

// childrenOf returns the processes that one has started and not reaped.
func childrenOf(t testing.TB, pid int) (children []int) {
	t.Helper()
	tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, task := range tasks {
		text, err := os.ReadFile(task)
		if err != nil {
			continue // the thread has ended
		}
		for _, field := range strings.Fields(string(text)) {
			if child, err := strconv.Atoi(field); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}

// kill ends the process as a power cut would end it, and waits until it is gone.
func (p *process) kill() {
	select {
	case <-p.done:
		return
	default:
	}
	daemon := p.daemon()
	_ = p.cmd.Process.Kill()
	<-p.done
	for alive(daemon) { // it dies of its guard's death, a moment later
		time.Sleep(time.Millisecond)
	}
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// alive reports whether a process runs; one that nobody has reaped yet does not.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, rest, _ := bytes.Cut(stat, []byte(") "))
	if !bytes.HasPrefix(rest, []byte("Z")) && !bytes.HasPrefix(rest, []byte("X")) {
		return true
	}
	// The first thread is a zombie while the others still exit, and they keep the sockets open.
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	return len(threads) > 1
}

// stop asks the process to end and returns its exit code.
func (p *process) stop() int {
	p.t.Helper()
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	return p.wait(hangTimeout)
}

// wait returns the exit code once the process has ended by itself.
func (p *process) wait(limit time.Duration) int {
	p.t.Helper()
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode()
	case <-time.After(limit):
		p.t.Fatalf("rowel %s did not end within %v", strings.Join(p.args, " "), limit)
		return 0
	}
}

// logBuffer keeps what a process prints.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer // guarded by mu

	beforeWrite atomic.Pointer[func() error] // can delay or fail each write; may be nil
}

func (b *logBuffer) Write(p []byte) (int, error) {
	if before := b.beforeWrite.Load(); before != nil {
		if err := (*before)(); err != nil {
			return 0, err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// reset forgets what was printed.
func (b *logBuffer) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text.Reset()
}

func (b *logBuffer) tail(lines int) string {
	all := strings.Split(strings.TrimSpace(b.String()), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// freePorts is testenv.FreeAddresses for a test.
func freePorts(t testing.TB, n int) []string {
	t.Helper()
	addresses, err := testenv.FreeAddresses(n)
	if err != nil {
		t.Fatal(err)
	}
	return addresses
}

// processesOf returns the living processes that have a node's directory in their command
// line or environment: its shims and whatever its jobs started.
func processesOf(t *testing.T, dir string) (found []string) {
	t.Helper()
	processes, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		t.Fatal(err)
	}
	for _, process := range processes {
		words, _ := os.ReadFile(process + "/cmdline") // gone, or a zombie: empty
		environment, _ := os.ReadFile(process + "/environ")
		if bytes.Contains(append(words, environment...), []byte(dir+"/")) {
			found = append(found, process+" "+strings.ReplaceAll(string(words), "\x00", " "))
		}
	}
	return found
}

// usedBy returns how much time of processors some processes have used, with their children that are over.
func usedBy(t testing.TB, processes ...int) time.Duration {
	t.Helper()
	var ticks int64
	for _, pid := range processes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			t.Fatal(err)
		}
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		for _, field := range fields[11:15] { // utime, stime, cutime and cstime, in hundredths of a second
			n, err := strconv.ParseInt(field, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			ticks += n
		}
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}

// processorTime returns how much time of processors a controller uses within a while.
func processorTime(t testing.TB, r *replica, within time.Duration) time.Duration {
	t.Helper()
	before := usedBy(t, r.daemon())
	time.Sleep(within)
	return usedBy(t, r.daemon()) - before
}

// changeBootID has the process start in a mount namespace with another boot ID from now on.
func (p *process) changeBootID() {
	id := writeFile(p.t, p.t.TempDir(), "boot_id", rand.Text(), 0o644)
	script := fmt.Sprintf(`mount --bind %q /proc/sys/kernel/random/boot_id && exec %q "$@"`, id, p.binary)
	p.launcher, p.attr = []string{"/bin/sh", "-c", script, "sh"}, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
}

func isStopped(pid int) bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // missing if it has exited
	return bytes.Contains(stat, []byte(") T "))
}
