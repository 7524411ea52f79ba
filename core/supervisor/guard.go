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

// guardEnv tells a process that it is a guarded child and that descriptor crashFD takes
// the text of its crash. It is gone from the environment before anything else can see it.
const (
	guardEnv   = "ROWEL_GUARDED"
	crashFD    = 3 // the first of exec.Cmd.ExtraFiles
	farewellFD = 4 // takes one byte: the code with which the child ends
	reportsFD  = 5 // takes what the child says of itself while it runs
	logFD      = 6 // the parent's standard error
)

// Guarded is what Guard made of a process.
type Guarded struct {
	IsParent bool
	Code     int            // the parent's exit code
	Stopped  bool           // the parent has got SIGTERM or SIGINT, which the child may have missed
	Exit     func(code int) // how the child ends itself, in place of os.Exit
	Reports  io.Writer      // takes what the child says of itself to the parent
	Log      io.Writer      // for the child: the parent's standard error

	// Farewell tells the parent with which code the child is about to end by itself, and has Exit's effect there. Like Exit, it
	// closes the child's sockets.
	Farewell func(code int)
}

// GuardOptions are the arguments of Guard, and further ones.
type GuardOptions struct {
	Logger    hclog.Logger
	CrashCode int
	Prepare   func(reports io.Reader) error

	// Stderr, if it is set, gets the child's standard error line by line, and must not block. The runtime writes a
	// crash there, and could otherwise never end the child while the log is blocked.
	Stderr io.Writer
	// FrozenAfter, if it is set, is the silence in its reports after which a blocked child is killed as if it had crashed.
	FrozenAfter time.Duration
}

// Guard makes a tiny parent of this process, which runs the same command again as its
// child and waits for it. The parent returns with the exit code to use; the child goes
// on.
//
// The reason: Go lets nobody recover a panic in a goroutine of the Raft library, nor a
// fatal error of the runtime. The parent sees such a crash from outside, logs the line
// that every death of the core ends in, and returns crashCode. Otherwise it returns what
// the child returned, or 128 + n if signal n killed it.
//
// The child keeps standard input, output and error, the working directory, the
// environment and the process group. SIGTERM, SIGINT, SIGHUP and SIGQUIT are forwarded;
// the child may see one twice, when it goes to the whole group or control group, and
// must not take a repetition for urgency. When the parent dies the kernel kills the
// child, so that there is never one that nobody watches.
//
// A child that calls Exit and is still there a second later, because the kernel cannot
// let go of a thread that waits for its disk, is left to the kernel.
//
// The parent goes before other processes where the system lets it: what prepare leaves
// running there answers at once, however busy the child is.
//
// prepare is called in the parent before there is a child. It gets what the child will
// report, which ends with the child, and its error means that none is started.
//
// Call it on the main goroutine, first thing in main.
func Guard(logger hclog.Logger, crashCode int, prepare func(reports io.Reader) error) (Guarded, error) {
	return GuardWith(GuardOptions{Logger: logger, CrashCode: crashCode, Prepare: prepare})
}

// GuardWith is Guard with options.
func GuardWith(o GuardOptions) (Guarded, error) {
	if os.Getenv(guardEnv) != "" {
		return becomeChild()
	}
	// The kernel's death signal follows the thread that made the child, not the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var stopping bool
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	code, err := watchOver(o, signals, &stopping)
	signal.Stop(signals)
	for len(signals) > 0 {
		stopping = isStop(<-signals) || stopping
	}
	return Guarded{IsParent: true, Code: code, Stopped: stopping}, err
}

func isStop(s os.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT
}

// watchOver starts the child and returns the parent's exit code. It sets stopping when it passes on such a signal.
func watchOver(o GuardOptions, signals <-chan os.Signal, stopping *bool) (int, error) {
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
		stderr.Close() // the child alone holds it now
	}
	if err != nil {
		return 0, fmt.Errorf("start the supervised process: %w", err)
	}
	takePrecedence() // after the child was made, which shall have none

	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	freeze := freezeDetector{pid: child.Process.Pid, limit: o.FrozenAfter, reports: timed}

	for running := true; running; {
		select {
		case s := <-signals:
			*stopping = *stopping || isStop(s)
			_ = child.Process.Signal(s) // it has ended: Wait tells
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

// endFrozen kills a child that is frozen, and returns the parent's exit code. It does not wait for the child, which the
// kernel may keep.
func (o GuardOptions) endFrozen(child *os.Process, reason string, stopping bool) int {
	_ = child.Kill() // it has just ended
	if stopping {
		bounded(logTime, func() { o.Logger.Warn("stopping without waiting for the controller", "reason", reason) })
		return 0
	}
	bounded(logTime, func() { o.Logger.Error(deathMessage, "kind", "frozen", "error", reason) })
	return o.CrashCode
}

// relayStderr returns the standard error for a child, and a function that waits until what the child has written there
// is passed on.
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
		Exit: exit, Farewell: farewell, Reports: os.NewFile(reportsFD, "reports"), Log: os.NewFile(logFD, "standard error"),
	}, nil
}

// startChild runs this very executable again, even if its file has been replaced. It
// takes reporter over: the child alone holds it then.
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

// judge maps the end of a child to an exit code and, if it was a crash of the Go
// runtime, the reason. Exit code 2 without a crash text is the program's own.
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
