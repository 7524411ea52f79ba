package supervisor

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
)

// guardEnv tells a process that it is a guarded child with these descriptors. The child removes it from its environment
// before other code runs.
const (
	guardEnv   = "ROWEL_GUARDED"
	crashFD    = 3 // receives the runtime's crash output; the first of exec.Cmd.ExtraFiles
	farewellFD = 4 // receives one byte: the child's exit code
	reportsFD  = 5 // receives the child's status reports
	logFD      = 6 // the parent's standard error
)

// Guarded is the result of Guard, in the parent or in the child.
type Guarded struct {
	IsParent bool
	Code     int            // the parent's exit code
	Stopped  bool           // the parent has received SIGTERM or SIGINT, which the child may have missed
	Exit     func(code int) // for the child: replaces os.Exit
	Reports  io.Writer      // for the child: sends status reports to the parent
	Log      io.Writer      // for the child: the parent's standard error

	// Farewell tells the parent the code with which the child is about to exit. It is Exit without the call of os.Exit,
	// so it also closes the child's sockets.
	Farewell func(code int)
}

// GuardOptions has the arguments of Guard, and optional settings.
type GuardOptions struct {
	Logger    hclog.Logger
	CrashCode int
	Prepare   func(reports io.Reader) error

	// Stderr, if set, receives the child's standard error line by line, and must not block. The runtime writes a crash
	// there, so without it a blocked log would keep a crashed child from exiting.
	Stderr io.Writer
	// FrozenAfter, if set, is the time without a report after which a blocked child is killed and counted as crashed.
	FrozenAfter time.Duration
}

// Guard turns this process into a small parent, which runs the same command as its child and waits for it. In the
// parent it returns the exit code to use. In the child it returns at once. Call it on the main goroutine, at the start
// of main.
//
// Go cannot recover from a panic in a goroutine of the Raft library, or from a fatal error of the runtime. The parent
// sees such a crash, logs the same line as for any other failure of the core, and returns crashCode. Otherwise it
// returns the child's exit code, or 128 + n if signal n killed the child.
//
// The child inherits standard input, output and error, the working directory, the environment and the process group.
// The parent forwards SIGTERM, SIGINT, SIGHUP and SIGQUIT. A signal to the whole process group or cgroup therefore
// arrives twice, so the child must not treat a repeated signal as more urgent. If the parent dies, the kernel kills the
// child.
//
// If the child calls Exit and still exists a second later, because a thread waits for a hung disk, the parent returns
// without it.
//
// prepare is called in the parent before the child starts, with the stream of the child's reports. If it returns an
// error, no child starts. The parent raises its own scheduling priority where that is permitted, so a server that
// prepare starts responds at once, however busy the child is.
func Guard(logger hclog.Logger, crashCode int, prepare func(reports io.Reader) error) (Guarded, error) {
	return GuardWith(GuardOptions{Logger: logger, CrashCode: crashCode, Prepare: prepare})
}

// GuardWith is Guard with options.
func GuardWith(o GuardOptions) (Guarded, error) {
	if os.Getenv(guardEnv) != "" {
		return becomeChild()
	}
	// The parent-death signal is tied to the thread that started the child, not to the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var stopping bool
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	code, err := superviseChild(o, signals, &stopping)
	signal.Stop(signals)
	for len(signals) > 0 {
		if isStop(<-signals) {
			stopping = true
		}
	}
	return Guarded{IsParent: true, Code: code, Stopped: stopping}, err
}

func isStop(s os.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT
}

// superviseChild starts the child and returns the parent's exit code. It sets stopping when it forwards SIGTERM or
// SIGINT.
func superviseChild(o GuardOptions, signals <-chan os.Signal, stopping *bool) (int, error) {
	// Start the child.
	reports, reporter, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer reports.Close()
	timed := &reportTimer{Reader: reports}
	if err := o.Prepare(timed); err != nil {
		reporter.Close()
		return 0, err
	}
	stderr, awaitStderr, err := relayStderr(o.Stderr)
	if err != nil {
		reporter.Close()
		return 0, err
	}
	child, crash, late, err := startChild(reporter, stderr)
	if stderr != os.Stderr {
		stderr.Close() // only the child needs it
	}
	if err != nil {
		return 0, fmt.Errorf("start the supervised process: %w", err)
	}
	raisePriority() // only now, so that the child does not inherit it

	// Forward signals until the child exits, is overdue or freezes.
	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	freeze := freezeDetector{pid: child.Process.Pid, limit: o.FrozenAfter, reports: timed}

	for running := true; running; {
		select {
		case s := <-signals:
			if isStop(s) {
				*stopping = true
			}
			_ = child.Process.Signal(s) // fails only if the child has exited, which Wait reports
		case code := <-late:
			return code, nil
		case <-freeze.due():
			if reason := freeze.check(); reason != "" {
				return o.endFrozen(child.Process, reason, *stopping), nil
			}
		case err = <-ended:
			running = false
		}
	}

	// Tell a crash from an ordinary exit.
	awaitStderr()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return 0, fmt.Errorf("wait for the supervised process: %w", err)
	}
	code, crashed := judge(child.ProcessState.Sys().(syscall.WaitStatus), crash.headline())
	if crashed != "" {
		bounded(logTime, func() { o.Logger.Error(deathMessage, "kind", "crash", "error", crashed) })
		code = o.CrashCode
	}
	return code, nil
}

// endFrozen kills a frozen child, and returns the parent's exit code. It does not wait for the child, which may be
// unable to exit.
func (o GuardOptions) endFrozen(child *os.Process, reason string, stopping bool) int {
	_ = child.Kill() // fails only if the child has just exited
	if stopping {
		bounded(logTime, func() { o.Logger.Warn("stopping without waiting for the controller", "reason", reason) })
		return 0
	}
	bounded(logTime, func() { o.Logger.Error(deathMessage, "kind", "frozen", "error", reason) })
	return o.CrashCode
}

// relayStderr returns the standard error for a child, and a function that waits until all its output is forwarded.
func relayStderr(to io.Writer) (stderr *os.File, await func(), err error) {
	if to == nil {
		return os.Stderr, func() {}, nil
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	relayed := make(chan struct{})
	go func() {
		defer close(relayed)
		defer reader.Close()
		lines := bufio.NewReader(reader)
		for {
			line, err := lines.ReadSlice('\n')
			if len(line) > 0 {
				_, _ = to.Write(line) // there is no other place to report that
			}
			if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
				return
			}
		}
	}()
	return writer, func() { bounded(crashWait, func() { <-relayed }) }, nil
}

// becomeChild makes the runtime write a crash to the parent's pipe as well as to
// standard error.
func becomeChild() (Guarded, error) {
	if err := os.Unsetenv(guardEnv); err != nil {
		return Guarded{}, err
	}
	for _, fd := range []int{crashFD, farewellFD, reportsFD} {
		var status syscall.Stat_t
		if err := syscall.Fstat(fd, &status); err != nil || status.Mode&syscall.S_IFMT != syscall.S_IFIFO {
			return Guarded{}, errors.New(guardEnv + " is set, but this process has no supervisor: unset it")
		}
	}
	// SetCrashOutput keeps a duplicate that jobs and other children do not inherit.
	pipe := os.NewFile(crashFD, "crash output")
	defer pipe.Close()
	if err := debug.SetCrashOutput(pipe, debug.CrashOptions{}); err != nil {
		return Guarded{}, fmt.Errorf("set crash output: %w", err)
	}
	syscall.CloseOnExec(farewellFD)
	syscall.CloseOnExec(reportsFD)
	syscall.CloseOnExec(logFD)
	farewell := farewellFunc(os.NewFile(farewellFD, "farewell"))
	exit := func(code int) {
		farewell(code)
		os.Exit(code)
	}
	return Guarded{
		Exit:     exit,
		Farewell: farewell,
		Reports:  os.NewFile(reportsFD, "reports"),
		Log:      os.NewFile(logFD, "standard error"),
	}, nil
}

// startChild runs this executable again, even if its file has been replaced. It closes the parent's copy of reporter.
func startChild(reporter, stderr *os.File) (*exec.Cmd, *crashReader, <-chan int, error) {
	defer reporter.Close()
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, nil, nil, err
	}
	defer writer.Close()
	farewell, farewellWriter, err := os.Pipe()
	if err != nil {
		reader.Close()
		return nil, nil, nil, err
	}
	defer farewellWriter.Close()
	child := &exec.Cmd{
		Path:        "/proc/self/exe",
		Args:        os.Args,
		Env:         append(os.Environ(), guardEnv+"=1"),
		Stdin:       os.Stdin,
		Stdout:      os.Stdout,
		Stderr:      stderr,
		ExtraFiles:  []*os.File{writer, farewellWriter, reporter, os.Stderr},
		SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
	}
	if err := child.Start(); err != nil {
		reader.Close()
		farewell.Close()
		return nil, nil, nil, err
	}
	return child, readCrash(reader), overdue(farewell), nil
}

// judge returns the exit code for a child's status and, if the Go runtime crashed, the reason. Exit code 2 without a
// crash text is the program's own.
func judge(status syscall.WaitStatus, headline string) (code int, crash string) {
	const runtimeCrashed = 2
	if !status.Signaled() {
		if status.ExitStatus() == runtimeCrashed {
			return runtimeCrashed, headline
		}
		return status.ExitStatus(), ""
	}
	switch s := status.Signal(); s {
	case syscall.SIGABRT, syscall.SIGBUS, syscall.SIGSEGV:
		headline = cmp.Or(headline, "killed by signal: "+s.String())
		return 128 + int(s), headline
	default:
		return 128 + int(s), ""
	}
}
