package checkup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Command is a program whose result a check can be granted. It comes from the agent's configuration alone.
type Command struct {
	Name      string
	Argv      []string          // the first is an absolute path
	User      string            // name or uid; empty: the agent's
	Env       map[string]string // added to a minimal environment
	Timeout   time.Duration     // 0: a minute, like Slurm's HealthCheckProgram
	MaxOutput int               // bytes of each stream; 0: 2 MiB
}

const (
	systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	pipeWait   = 2 * time.Second // for the end of the output, which a detached child can hold open
	killWait   = 5 * time.Second // for a killed command to exit
)

// runner runs one command, never twice at once: processes that hang in a driver must not pile up.
type runner struct {
	Command
	busy chan struct{} // holds a token until the process has exited
}

func newRunners(commands []Command) map[string]*runner {
	runners := map[string]*runner{}
	for _, c := range commands {
		c.Timeout, c.MaxOutput = cmp.Or(c.Timeout, time.Minute), cmp.Or(c.MaxOutput, 2<<20)
		runners[c.Name] = &runner{Command: c, busy: make(chan struct{}, 1)}
	}
	return runners
}

// run runs the command. It returns even if the user database, the file system or the process hangs.
func (r *runner) run(ctx context.Context, node *core.Node) abi.CommandResult {
	select {
	case r.busy <- struct{}{}:
	case <-time.After(r.Timeout + killWait):
		return r.failed("not started: the previous run has not exited")
	case <-ctx.Done():
		return r.failed("cancelled")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, fmt.Errorf("timed out after %v", r.Timeout))
	defer cancel()
	done := make(chan abi.CommandResult, 1)
	go func() {
		defer func() { <-r.busy }()
		result, err := r.execute(ctx, node)
		if err != nil {
			result = r.failed("cannot start: " + err.Error())
		}
		done <- result
	}()
	select {
	case result := <-done:
		return result
	case <-ctx.Done():
	}
	select {
	case result := <-done:
		return result
	case <-time.After(killWait):
		return r.failed(context.Cause(ctx).Error() + " and cannot be killed")
	}
}

func (r *runner) failed(reason string) abi.CommandResult {
	return abi.CommandResult{Name: r.Name, ExitCode: -1, Error: reason}
}

// execute runs the command until it exits or ctx is done. An error means that it did not start.
func (r *runner) execute(ctx context.Context, node *core.Node) (result abi.CommandResult, _ error) {
	cmd, local, err := r.prepare(node)
	if err != nil {
		return result, err
	}
	defer local.Remove()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	overflow := func() { cancel(fmt.Errorf("output limit of %d bytes exceeded: raise max_output", r.MaxOutput)) }
	stdout := &limitedBuffer{limit: r.MaxOutput, overflow: overflow}
	stderr := &limitedBuffer{limit: r.MaxOutput, overflow: overflow}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	killed, err := runGroup(ctx, cmd)
	if err != nil {
		return result, err
	}
	switch status := cmd.ProcessState.Sys().(syscall.WaitStatus); {
	case killed || stdout.full || stderr.full:
		result = r.failed(context.Cause(ctx).Error())
	case status.Signaled():
		result = r.failed("killed by " + unix.SignalName(status.Signal()))
	default:
		result = abi.CommandResult{Name: r.Name, ExitCode: status.ExitStatus()}
	}
	result.Stdout, result.Stderr, result.Drain = validText(stdout.data), validText(stderr.data), local.DrainReason()
	result.InvalidUTF8 = !utf8.Valid(stdout.data) || !utf8.Valid(stderr.data)
	return result, nil
}

func (r *runner) prepare(node *core.Node) (*exec.Cmd, localnode.Dir, error) {
	if _, err := exec.LookPath(r.Argv[0]); err != nil {
		return nil, "", err
	}
	account, credential, err := lookupUser(r.User)
	if err != nil {
		return nil, "", err
	}
	local, err := localnode.New(node, credential)
	if err != nil {
		return nil, "", err
	}
	// The shell only calls execve. If the agent's own vfork child hung there, on a dead file server, the next garbage
	// collection would stop the agent and its heartbeats.
	cmd := exec.Command("/bin/sh", append([]string{"-c", `exec "$0" "$@"`}, r.Argv...)...)
	cmd.Dir, cmd.WaitDelay = "/", pipeWait
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: credential, Pdeathsig: syscall.SIGKILL}
	cmd.Env = []string{
		"HOME=" + account.HomeDir, "USER=" + account.Username, "SLURMD_NODENAME=" + node.Name,
		localnode.Variable + "=" + string(local),
	}
	for name, value := range r.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	cmd.Env = append(cmd.Env, "PATH="+string(local)+":"+cmp.Or(r.Env["PATH"], systemPath))
	return cmd, local, nil
}

// runGroup runs cmd and kills its process group when it exits or ctx is done.
func runGroup(ctx context.Context, cmd *exec.Cmd) (killed bool, _ error) {
	runtime.LockOSThread() // Pdeathsig is tied to the thread
	defer runtime.UnlockOSThread()
	if err := context.Cause(ctx); err != nil {
		return false, err
	}
	if err := cmd.Start(); err != nil {
		return false, err
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		// WNOWAIT keeps the ID reserved until the group has been killed.
		for unix.Waitid(unix.P_PID, cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
		}
	}()
	select {
	case <-exited:
	case <-ctx.Done():
		killed = true
	}
	_ = unix.Kill(-cmd.Process.Pid, unix.SIGKILL) // the group may be empty
	<-exited
	if err := cmd.Wait(); cmd.ProcessState == nil {
		return killed, err
	}
	return killed, nil
}

// lookupUser finds a user by name or uid. The credential is nil for the agent's own user.
func lookupUser(name string) (*user.User, *syscall.Credential, error) {
	if name == "" {
		account, _ := user.Current() // a container's uid may have no name
		return cmp.Or(account, &user.User{HomeDir: "/"}), nil, nil
	}
	lookup := user.Lookup
	if _, err := strconv.Atoi(name); err == nil {
		lookup = user.LookupId
	}
	account, err := lookup(name)
	if err != nil || account.Uid == strconv.Itoa(os.Geteuid()) {
		return account, nil, err
	}
	if os.Geteuid() != 0 {
		return nil, nil, fmt.Errorf("running as user %s requires an agent that runs as root", name)
	}
	groups, err := account.GroupIds()
	if err != nil {
		return nil, nil, err
	}
	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, nil, fmt.Errorf("user %s: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	return account, &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}

// limitedBuffer keeps the first bytes of a stream and calls overflow if there are more. It then keeps only an
// excerpt, so that a flood does not also make the plugin miss its deadline.
type limitedBuffer struct {
	data     []byte
	limit    int
	full     bool
	overflow func()
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	const excerpt = 4 << 10
	if b.full {
		return len(p), nil
	}
	kept := min(len(p), b.limit-len(b.data))
	b.data = append(b.data, p[:kept]...)
	if kept < len(p) {
		b.data, b.full = b.data[:min(len(b.data), excerpt)], true
		b.overflow()
	}
	return len(p), nil
}

func validText(data []byte) string { return strings.ToValidUTF8(string(data), "\uFFFD") }

// nodeOf describes the agent's node. The facts count jobs, not their CPUs: a busy node appears fully allocated.
func nodeOf(name string, facts *abi.Facts) *core.Node {
	node := &core.Node{Name: name, Labels: facts.Labels, Jobs: facts.Jobs, Capacity: core.Resources{CPUs: facts.CPUs}}
	if facts.MemoryMiB != nil {
		node.Capacity.MemoryMiB = *facts.MemoryMiB
	}
	if facts.Jobs > 0 {
		node.Allocated = node.Capacity
	}
	return node
}
