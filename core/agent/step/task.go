package step

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

// self is this program. It runs task prologs and sets up containers, and then executes the task.
const self = "/proc/self/exe"

// contain precedes the command of a task in a container.
var contain = [...]string{self, "contain", "--"}

// task is one process of a step.
type task struct {
	crew        *crew
	rank        uint32
	local       int
	environment []string
	pid         int                  // 0: it was not started
	lease       *containerlink.Lease // on a container that it has entered without "rowel contain"; may be nil
	streams

	// The crew's mutex guards these.
	exited    bool
	groupGone bool // its process group's ID may be another's by now
	used      procfs.Usage
	memory    cgroupfs.Peak
	gpus      spool.GPUUsage
}

// execError is a failure to find or execute a task's program.
type execError struct {
	error
	errno syscall.Errno
}

// start forks the task.
func (t *task) start(environment []string, binding bind.Task) error {
	c := t.crew
	defer t.closeChildEnds()
	if err := t.openStreams(); err != nil {
		return err
	}
	own := twins("PROCID", t.rank, "LOCALID", t.local)
	var omitted []string
	if c.mpi != nil {
		omitted = slices.Clip(c.mpi.Omitted())
		variables, socket, err := c.mpi.Task(t.rank)
		if err != nil {
			return err
		}
		if own = append(own, variables...); socket != nil {
			t.childEnds = append(t.childEnds, socket)
			t.descriptors = append(t.descriptors, socket)
		}
	}
	t.environment = amended(environment, append(omitted, binding.Unset...), append(own, binding.Set...))
	command := &spawn.Command{
		Env: t.environment, Dir: c.directory, Files: t.descriptors, Terminal: c.order.GetTerminal() != nil && t.rank == 0,
		PIDVariables: pidVariables, CPUs: binding.CPUs, MemoryMode: binding.MemoryMode, MemoryNodes: binding.MemoryNodes,
		Umask: c.files.umask, Limits: ulimit.Of(t.environment), OOMScore: c.limits.oomScore,
		OnlyFiles: !c.synchronous, // srun's own tasks inherit what the script has left open
	}
	if c.group != nil {
		command.Cgroups = []cgroupfs.Dir{t.cgroup()}
	}
	if err := c.noteCommand(command); err != nil {
		return err
	}
	var err error
	if command.Path, command.Args, err = t.program(); err != nil {
		return err
	}
	if binding.Notice != "" {
		t.notify(strings.TrimSuffix(binding.Notice, "\n"))
	}
	if len(command.Args) > len(contain) && slices.Equal(command.Args[:len(contain)], contain[:]) {
		direct := *command
		direct.Args = command.Args[len(contain):]
		if t.pid, t.lease = containerlink.StartQuickly(direct); t.lease != nil {
			return nil
		}
	}
	t.pid, err = spawn.Start(command)
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		errno, _ := errors.AsType[syscall.Errno](failed.Err)
		return execError{err, errno}
	}
	return err
}

// cgroup requires that the step has one.
func (t *task) cgroup() cgroupfs.Dir { return t.crew.group.Task(t.local) }

// hadOOMKill reports whether the kernel has killed one of the task's processes for lack of memory. Without a cgroup of its
// own, any of the job's counts.
func (t *task) hadOOMKill() bool {
	if t.crew.countsMemory {
		return t.cgroup().OOMKills() > 0
	}
	return t.crew.limits.OOMKills() > t.crew.limits.oomKills
}

// program returns what to execute: the task's command, within its container and after its prologs.
func (t *task) program() (path string, argv []string, err error) {
	order := t.crew.order
	options := order.GetStep().GetOptions()
	if argv = order.GetArgv(); len(options.GetPrograms()) > 0 {
		if argv, err = commandOf(options.GetPrograms(), t.rank, argv[1:]); err != nil {
			return "", nil, err
		}
	}
	if containerenv.Read(t.environment).Asked() {
		argv = slices.Concat(contain[:], argv)
	}
	if path, err = findProgram(argv[0], t.environment, t.crew.directory); err != nil {
		return "", nil, err
	}
	if !t.crew.hasProlog() {
		return path, argv, nil
	}
	wrapper := []string{self, "task"}
	if options.GetProlog() != "" {
		wrapper = append(wrapper, "--prolog="+options.GetProlog())
	}
	return self, append(append(wrapper, "--", path), argv...), nil
}

// findProgram looks a command up in the task's PATH and then, as Slurm does, in its working directory.
func findProgram(name string, environment []string, directory string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	path, _ := environ.Lookup(environment, "PATH")
	for _, dir := range append(filepath.SplitList(path), ".") {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(directory, dir)
		}
		if found, err := exec.LookPath(dir + "/" + name); err == nil {
			return found, nil
		}
	}
	return "", execError{fmt.Errorf("command %q not found in PATH %q", name, path), unix.ENOENT}
}

// discard undoes start, for a step that cannot run.
func (t *task) discard() {
	if t.pid != 0 {
		t.signalGroup(unix.SIGKILL)
		_, _ = reap(t.pid)
		t.lease.Leave()
	}
	for _, p := range t.pumps {
		_ = p.file.Close()
	}
}

func (t *task) signalGroup(sig unix.Signal) {
	if !t.groupGone && unix.Kill(-t.pid, sig) == unix.ESRCH {
		t.groupGone = t.exited
	}
}

func reap(pid int) (unix.WaitStatus, procfs.Usage) {
	awaitExit(pid)
	for {
		if reaped, status, used, _ := procfs.Reap(pid); reaped != 0 {
			return status, used
		}
		_ = unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) // Reap finds any lasting error
	}
}

// awaitExit waits for a child without occupying a thread. Before Linux 5.10 it returns at once.
func awaitExit(pid int) {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return
	}
	file := os.NewFile(uintptr(fd), "pidfd")
	defer file.Close()
	if raw, err := file.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool { // after an error, reap blocks instead
			n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			return n > 0 || err != nil
		})
	}
}

// wait returns how the task ended, with the exit code that a shell would give.
func (t *task) wait() *wire.TaskEnd {
	status, used := reap(t.pid)
	t.lease.Leave()
	t.crew.mu.Lock()
	t.exited = true
	t.signalGroup(0)
	if t.crew.countsMemory {
		used.RSS = t.memory.Final(t.cgroup(), used.RSS)
	}
	t.noteUsage(used)
	t.crew.mu.Unlock()
	if status.Signaled() {
		return &wire.TaskEnd{Rank: t.rank, ExitCode: 128 + uint32(status.Signal()), Signal: int32(status.Signal())}
	}
	return &wire.TaskEnd{Rank: t.rank, ExitCode: uint32(max(status.ExitStatus(), core.ExitOK))}
}

// userPrologTimeout bounds --task-prolog.
const userPrologTimeout = 5 * time.Minute

// userEpilogTimeout is how long Slurm lets --task-epilog run.
const userEpilogTimeout = 5 * time.Second

// RunUserProlog runs the program of --task-prolog like the node's task prolog, and returns the task's environment.
func RunUserProlog(path string, environment []string) ([]string, error) {
	return hook.Tasks{Prolog: path, Timeout: userPrologTimeout}.Before(environment, "", os.Stdout)
}

// runEpilogs runs the user's task epilog, then the node's.
func (t *task) runEpilogs() (problems []error) {
	users := hook.Tasks{Epilog: t.crew.order.GetStep().GetOptions().GetEpilog(), Timeout: userEpilogTimeout}
	environment := append(t.environment, fmt.Sprint("SLURM_TASK_PID=", t.pid))
	for _, hooks := range []hook.Tasks{users, t.crew.hooks} {
		if err := hooks.After(environment, t.crew.directory); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}
