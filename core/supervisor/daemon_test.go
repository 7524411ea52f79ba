package supervisor_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/supervisor"
)

const (
	burstLines  = 5000 // more than a pipe holds
	frozenAfter = 2 * time.Second
)

// daemons are what a child may do that is set up as a controller is.
var daemons = map[string]func(guarded supervisor.Guarded, logger hclog.Logger){
	"log and crash": func(_ supervisor.Guarded, logger hclog.Logger) {
		logBurst(logger)
		panic("after the burst")
	},
	"log and exit":        func(_ supervisor.Guarded, logger hclog.Logger) { logBurst(logger) },
	"freeze":              func(guarded supervisor.Guarded, _ hclog.Logger) { fallSilent(guarded) },
	"stay after farewell": stayAfterFarewell,
}

// stayAfterFarewell plays a child that the kernel keeps. It prints what is left of its sockets.
func stayAfterFarewell(guarded supervisor.Guarded, _ hclog.Logger) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	defer listener.Close()
	guarded.Farewell(70)
	_, refused := net.Dial("tcp", listener.Addr().String())
	_, inUse := net.Listen("tcp", listener.Addr().String())
	fmt.Printf("connected: %t, port in use: %t\n", refused == nil, inUse != nil)
	fmt.Fprintln(guarded.Log, "the log works")
}

func TestFarewellClosesTheSocketsButNotTheLog(t *testing.T) {
	t.Parallel()
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	journal := os.NewFile(uintptr(sockets[0]), "journal")
	defer journal.Close()
	stderr := os.NewFile(uintptr(sockets[1]), "standard error")
	cmd, stdout := startDaemon(t, "stay after farewell", stderr)
	stderr.Close()
	if said, _ := stdout.ReadString('\n'); said != "connected: false, port in use: false\n" {
		t.Errorf("the child said %q", said)
	}
	if logged, _ := io.ReadAll(journal); string(logged) != "the log works\n" {
		t.Errorf("the log has %q", logged)
	}
	exitCode(t, cmd)
}

func logBurst(logger hclog.Logger) {
	for line := range burstLines {
		logger.Info("burst", "line", line)
	}
}

func fallSilent(guarded supervisor.Guarded) {
	signal.Ignore(syscall.SIGTERM)
	fmt.Fprintln(guarded.Reports, "the last report")
	fmt.Println(os.Getpid())
	time.Sleep(time.Hour)
}

func runAsDaemon(behave func(supervisor.Guarded, hclog.Logger)) (code int) {
	stderr := supervisor.NewLogQueue(os.Stderr)
	defer stderr.Flush(time.Second)
	guarded, err := supervisor.GuardWith(supervisor.GuardOptions{
		Logger: stderr.Logger(hclog.LoggerOptions{}), CrashCode: 70, Stderr: stderr, FrozenAfter: frozenAfter,
		Prepare: func(reports io.Reader) error {
			go func() { _, _ = io.Copy(io.Discard, reports) }()
			return nil
		},
	})
	if err != nil {
		return 1
	}
	if guarded.IsParent {
		return guarded.Code
	}
	log := supervisor.NewLogQueue(guarded.Log)
	defer log.Flush(time.Second)
	behave(guarded, log.Logger(hclog.LoggerOptions{}))
	return 0
}

// startDaemon returns the guard's process and the child's standard output.
func startDaemon(t *testing.T, behaviour string, stderr *os.File) (*exec.Cmd, *bufio.Reader) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), behaviourEnv+"="+behaviour)
	cmd.Stderr = stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewReader(stdout)
}

func exitCode(t *testing.T, cmd *exec.Cmd) int {
	t.Helper()
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	if err := cmd.Wait(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode()
}

// logFile returns a file for standard error, and a function that reads it.
func logFile(t *testing.T) (*os.File, func() string) {
	file, err := os.OpenFile(t.TempDir()+"/log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file, func() string {
		text, _ := os.ReadFile(file.Name()) // the caller misses its lines
		return string(text)
	}
}

func TestDaemonEndsAsUsualWhileItsLogIsBlockedOrClosed(t *testing.T) {
	t.Parallel()
	for behaviour, want := range map[string]int{"log and crash": 70, "log and exit": 0} {
		for _, closed := range []bool{false, true} {
			reader, writer, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			if closed {
				reader.Close()
			}
			cmd, _ := startDaemon(t, behaviour, writer)
			if code := exitCode(t, cmd); code != want {
				t.Errorf("%s, reader closed %t: exit code %d, want %d", behaviour, closed, code, want)
			}
			reader.Close()
			writer.Close()
		}
	}
}

func TestLogHasEveryLineAtAnExitAndTheReasonOfACrash(t *testing.T) {
	t.Parallel()
	stderr, logged := logFile(t)
	cmd, _ := startDaemon(t, "log and exit", stderr)
	if code, lines := exitCode(t, cmd), strings.Count(logged(), "burst: line="); code != 0 || lines != burstLines {
		t.Errorf("exit code %d with %d of %d lines", code, lines, burstLines)
	}
	cmd, _ = startDaemon(t, "log and crash", stderr)
	exitCode(t, cmd)
	for _, want := range []string{"\npanic: after the burst\n", "\ngoroutine 1 [running]:\n", "the core has failed: kind=crash"} {
		if !strings.Contains(logged(), want) {
			t.Errorf("the log of a crash lacks %q", want)
		}
	}
}

func TestGuardEndsAFrozenChildButNoStoppedOne(t *testing.T) {
	t.Parallel()
	stderr, logged := logFile(t)
	cmd, stdout := startDaemon(t, "freeze", stderr)
	var child int
	if _, err := fmt.Fscanln(stdout, &child); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(child, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * frozenAfter) // nothing may happen
	if err := syscall.Kill(child, syscall.SIGCONT); err != nil || logged() != "" {
		t.Fatalf("the stopped child was ended: %v, %s", err, logged())
	}
	if code := exitCode(t, cmd); code != 70 || !strings.Contains(logged(), "kind=frozen") {
		t.Errorf("exit code %d, log %q", code, logged())
	}
}

func TestFrozenChildThatWasAskedToStopIsNoFailure(t *testing.T) {
	t.Parallel()
	stderr, _ := logFile(t)
	cmd, stdout := startDaemon(t, "freeze", stderr)
	if _, err := stdout.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := exitCode(t, cmd); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
