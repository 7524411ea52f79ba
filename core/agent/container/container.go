// Package container runs a job's program in a container image. Everything, including reading the image, runs as the
// job's user and within the job's limits.
//
// Each container has a keeper, a process of the job in user and mount namespaces of its own. It mounts the image and a
// writable layer, has the node's OCI runtime create the container, and holds the container's namespaces. Tasks get
// those from its socket and enter them; see docs/decisions/0029-container-keeper.md.
//
// The program shares the node's processes, network and devices. Its /tmp is the job's temporary directory. It also
// gets the node's resolver and time zone, the user's name, and GPU drivers.
package container

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
)

// The variables with which a job asks for a container; see package containerenv.
const (
	Image   = containerenv.Image
	Mounts  = containerenv.Mounts
	Workdir = containerenv.Workdir
	Home    = containerenv.Home
	Keep    = containerenv.Keep
	Root    = containerenv.Root
)

// scriptName is the job's script within its temporary directory.
const scriptName = ".rowel-script"

// Exec runs a command in the container that the environment asks for, and ends this process as the command ended.
// script says that the command begins with a file of the node's. It returns only with an error.
//
// The command is a child in this process's group, and gets the signals that are sent to the group. To start a keeper,
// Exec runs this program again, with another command at the end of os.Args; that must lead to Exec too.
func Exec(argv, environment []string, script bool) error {
	stop := make(chan os.Signal, 1)
	signal.Notify(make(chan os.Signal, 1)) // no signal for the command may end this process
	if dir := os.Getenv(keeperVariable); dir != "" {
		if err := keep(dir); err != nil {
			return err
		}
		os.Exit(0)
	}
	signal.Notify(stop, unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGQUIT)
	dir, _ := os.Getwd() // only relative paths need it
	t, err := newTask(containerlink.Request{Environment: environment, Dir: dir, Script: script})
	if err != nil {
		return err
	}
	if script {
		if err := copyScript(argv[0], t.tmp); err != nil {
			return fmt.Errorf("script for the container: %w", err)
		}
	}
	var lease *containerlink.Lease
	err = interruptible(stop, func(ctx context.Context) (err error) {
		lease, err = join(ctx, t, os.Args[:max(1, len(os.Args)-len(argv))])
		return err
	})
	if errors.Is(err, errReported) {
		os.Exit(core.ExitBadInput)
	} else if err != nil {
		return err
	}
	if script {
		argv = append([]string{lease.Script}, argv[1:]...)
	}
	status := runProgram(lease, t, argv)
	for len(stop) > 0 { // those were the command's
		<-stop
	}
	err = interruptible(stop, func(ctx context.Context) error { return lease.Finish(ctx, os.Stderr) })
	if err != nil && t.options[containerenv.Save] != "" {
		fmt.Fprintf(os.Stderr, "rowel: container not saved: %v\n", err)
		if status == 0 {
			os.Exit(1)
		}
	}
	if status.Signaled() {
		dieOf(status.Signal())
	}
	os.Exit(status.ExitStatus())
	return nil
}

func copyScript(path, tmp string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(tmp, scriptName), text, 0o700)
}

// runProgram returns how the command ended. If it cannot start, that is the exit code that a shell gives.
func runProgram(lease *containerlink.Lease, t *task, argv []string) (status unix.WaitStatus) {
	runtime.LockOSThread() // the command dies with the thread that started it
	command := spawn.Command{Args: argv, Env: t.Environment, Attached: true}
	for _, name := range []string{"SLURM_TASK_PID", "ROWEL_TASK_PID"} {
		if t.variables[name] != "" {
			command.PIDVariables = append(command.PIDVariables, name)
		}
	}
	pid, err := lease.Start(command)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(os.Stderr, "rowel: command %q or its interpreter not found in the container: check PATH, and that the image is intact\n", failed.Path)
		return 127 << 8
	} else if errors.Is(err, unix.EIO) {
		fmt.Fprintf(os.Stderr, "rowel: start %s in the container: %v: its image is corrupt\n", argv[0], unix.EIO)
		return 126 << 8
	} else if err != nil {
		fmt.Fprintf(os.Stderr, "rowel: start %s in the container's %s: %v\n", argv[0], lease.Dir, err)
		return 126 << 8
	}
	time.AfterFunc(time.Second, debug.FreeOSMemory) // what a pull has used counts against the job's limit
	for err = unix.EINTR; err == unix.EINTR; {
		_, err = unix.Wait4(pid, &status, 0, nil)
	}
	return status
}

// cleanupTimeout is how long an interrupted pull gets to remove its files.
const cleanupTimeout = 2 * time.Second

// interruptible runs work, and ends this process if a signal arrives first.
func interruptible(signals <-chan os.Signal, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- work(ctx) }()
	var sig os.Signal
	select {
	case err := <-done:
		if len(signals) == 0 {
			return err
		}
		sig = <-signals
	case sig = <-signals:
		cancel()
		select {
		case <-done:
		case <-time.After(cleanupTimeout):
		}
	}
	dieOf(sig.(unix.Signal))
	return nil
}

// dieOf ends this process by a signal, without a core file or a stack trace.
func dieOf(sig unix.Signal) {
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
	var defaultAction [8]uint64
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&defaultAction)), 0, 8, 0, 0)
	_ = unix.Tgkill(os.Getpid(), unix.Gettid(), sig)
	os.Exit(128 + int(sig))
}

func variablesOf(environment []string) map[string]string {
	variables := map[string]string{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	return variables
}

// systemPath has the node's programs. A job's PATH may be anything.
const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// findProgram returns the path of the first of the programs that the node has, or "".
func findProgram(names ...string) string {
	for _, name := range names {
		for _, dir := range filepath.SplitList(os.Getenv("PATH") + ":" + systemPath) {
			if path, err := exec.LookPath(dir + "/" + name); err == nil && filepath.IsAbs(dir) {
				return path
			}
		}
	}
	return ""
}
