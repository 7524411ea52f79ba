package supervisor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The guard answers probes while its child keeps every processor busy.
func TestGuardTakesPrecedenceOverItsChild(t *testing.T) {
	cmd, output := startWaiting(t)
	own := precedence(t, os.Getpid())[0]
	want := bestPrecedence(t)
	for deadline := time.After(20 * time.Second); !allAre(precedence(t, cmd.Process.Pid), want); {
		select {
		case <-time.After(time.Millisecond):
		case <-deadline:
			t.Fatalf("the guard's threads have %v, want %s", precedence(t, cmd.Process.Pid), want)
		}
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	var child int
	if _, err := fmt.Sscan(string(children), &child); err != nil {
		t.Fatalf("children of the guard: %q, %v", children, err)
	}
	if got := precedence(t, child); !allAre(got, own) {
		t.Errorf("the child's threads have %v, want %s as without a guard", got, own)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_, _ = output.ReadString('\n')
	_ = cmd.Wait()
}

// precedence returns the niceness, real-time priority and scheduling policy of each thread of a process.
func precedence(t *testing.T, pid int) (all []string) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil || len(files) == 0 {
		t.Fatalf("no threads of process %d: %v", pid, err)
	}
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // it has ended
		}
		_, rest, _ := strings.Cut(string(stat), ") ")
		fields := strings.Fields(rest)
		all = append(all, fmt.Sprintf("nice %s, priority %s, policy %s", fields[16], fields[37], fields[38]))
	}
	return all
}

func allAre(list []string, want string) bool {
	return !slices.ContainsFunc(list, func(got string) bool { return got != want })
}

// bestPrecedence tries what this process may have, on threads that end with it.
func bestPrecedence(t *testing.T) string {
	t.Helper()
	for _, attempt := range []struct {
		asked unix.SchedAttr
		seen  string
	}{
		{unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, "nice 0, priority 1, policy 2"},
		{unix.SchedAttr{Nice: -10}, "nice -10, priority 0, policy 0"},
	} {
		allowed := make(chan bool)
		go func() {
			runtime.LockOSThread()
			allowed <- unix.SchedSetAttr(0, &attempt.asked, 0) == nil
		}()
		if <-allowed {
			return attempt.seen
		}
	}
	return precedence(t, os.Getpid())[0]
}
