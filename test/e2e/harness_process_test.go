package e2e

import (
	"bytes"
	"context"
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

// hangTimeout ends a wait whose duration the test does not assert. It is long enough for a busy machine.
const hangTimeout = 2 * time.Minute

// eventually waits until a condition holds; what names it in the failure.
func eventually(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for began := time.Now(); !holds(); {
		pause := 20 * time.Millisecond
		// Many conditions run rowel. At the full rate, that would take a core from the cluster.
		if _, benchmark := t.(*testing.B); !benchmark && limit == hangTimeout {
			pause += min(time.Since(began)/10, 200*time.Millisecond)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
}

// writeFile writes a file of the test's and returns its path.
func writeFile(t testing.TB, dir, name, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// cli runs rowel to its end against the cluster and returns what it printed and its
// exit code.
func cli(t testing.TB, c *cluster, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), rowel, args...)
	cmd.Env = append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	cmd.Env = append(cmd.Env, c.variables...)
	cmd.Dir = c.dir
	if stdin != "" { // else it is /dev/null, which nobody reads for a job
		cmd.Stdin = strings.NewReader(stdin)
	}
	var out, errors bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errors
	err := cmd.Run()
	if err != nil && cmd.ProcessState == nil {
		t.Fatalf("rowel %s: %v", strings.Join(args, " "), err)
	}
	return out.String(), errors.String(), cmd.ProcessState.ExitCode()
}

// hclList writes addresses as an HCL list.
func hclList(addresses []string) string {
	var quoted []string
	for _, a := range addresses {
		quoted = append(quoted, fmt.Sprintf("%q", a))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// timeout returns a context of the test that ends after so long.
func timeout(t testing.TB, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), limit)
}
