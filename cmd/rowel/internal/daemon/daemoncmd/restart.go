package daemoncmd

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/supervisor"
)

const ownProgram = "/proc/self/exe"

// restarter replaces this process with a new start of the same command. Its ID stays, so no supervisor is needed.
type restarter struct {
	scheduling *unix.SchedAttr // as it was started with; nil: unknown
	log        *supervisor.LogQueue
}

func newRestarter(log *supervisor.LogQueue) restarter {
	scheduling, _ := unix.SchedGetAttr(0, 0) // without it, the restart keeps what the process has by then
	return restarter{scheduling: scheduling, log: log}
}

// restart returns only with an error. It runs the same build, even if an upgrade has replaced the file.
func (r restarter) restart() error {
	r.log.Flush(flushTime)
	if r.scheduling != nil {
		_ = unix.SchedSetAttr(0, r.scheduling, 0) // a controller's guard has raised it, which its next child must not inherit
	}
	program := ownProgram
	if path, err := os.Executable(); err == nil && isSameFile(path, ownProgram) {
		program = path // so that the process keeps its name
	}
	return fmt.Errorf("restart with other settings: %w", unix.Exec(program, os.Args, os.Environ()))
}

func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// reapInheritedChildren waits for the shims that this process had started before its restart. Call it before starting any.
func reapInheritedChildren() {
	if unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil {
		return // it has none
	}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, unix.SIGCHLD)
	children := ownChildren()
	go func() {
		defer signal.Stop(ended)
		for {
			children = slices.DeleteFunc(children, func(child int) bool {
				reaped, err := unix.Wait4(child, nil, unix.WNOHANG, nil)
				return reaped == child || err != nil
			})
			if len(children) == 0 {
				return
			}
			<-ended
		}
	}()
}

func ownChildren() (children []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is valid
	for _, file := range files {
		status, _ := os.ReadFile(file) // the process may have ended
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", os.Getpid())) {
			child, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			children = append(children, child)
		}
	}
	return children
}
