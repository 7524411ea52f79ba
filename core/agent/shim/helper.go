package shim

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// The agent makes no call on a user's path: it must be able to exit, and its children would inherit the files. It starts
// helpers instead, with the command of a shim, and never waits for their exit. A helper's name says what it does.
const (
	readHelper  = "read:"  // and the node's name
	clearHelper = "clear:" // and the attempts with commas, a colon, and the parent of temporary directories
)

// helperFD is a helper's end of its socket to the agent.
const helperFD = 3

func startHelper(command []string, s *spool.Spool, name string) (*net.UnixConn, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := exec.Command(command[0], append(slices.Clone(command[1:]), s.Dir(), name)...)
	cmd.Args[0] = "rowel-helper"
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{theirs}
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(fmt.Errorf("start a helper: %w", err), ours.Close())
	}
	go cmd.Wait()
	return ours, nil
}

// serveHelper is the main function of a helper. It reports false for the name of a shim.
func serveHelper(s *spool.Spool, name string) (isHelper bool, _ error) {
	node, reads := strings.CutPrefix(name, readHelper)
	lost, clears := strings.CutPrefix(name, clearHelper)
	if !reads && !clears {
		return false, nil
	}
	agent, err := toConn(os.NewFile(helperFD, "agent"))
	if err != nil {
		return true, err
	}
	defer agent.Close()
	if reads {
		server := readServer{spool: s, node: node}
		server.serve(agent)
		return true, nil
	}
	if err := clearNamed(s, lost); err != nil {
		code := clearFailed
		if errors.Is(err, ErrSurvivors) {
			code = clearLeftProcesses
		}
		_, _ = io.WriteString(agent, string(code)+err.Error()) // the agent may have stopped waiting
	}
	return true, nil
}

// The first byte of a clearing helper's answer, which it gives only after an error.
const (
	clearFailed        byte = 'e'
	clearLeftProcesses byte = 's'
)

// clearWait is how long the agent waits for ClearLost, whose removals may hang or take long.
const clearWait = 10 * time.Second

// ClearLostInHelper calls ClearLost in a process that goes on alone after a while. command is that of Start.
func ClearLostInHelper(command []string, s *spool.Spool, tmpDir string, lost []spool.Attempt) error {
	var names []string
	for _, attempt := range lost {
		names = append(names, attempt.String())
	}
	helper, err := startHelper(command, s, clearHelper+strings.Join(names, ",")+":"+tmpDir)
	if err != nil {
		return err
	}
	defer helper.Close()
	_ = helper.SetReadDeadline(time.Now().Add(clearWait)) // a closed connection fails below
	problem, err := io.ReadAll(helper)
	switch {
	case len(problem) == 0:
		return err
	case problem[0] == clearLeftProcesses:
		return fmt.Errorf("%w%s", ErrSurvivors, strings.TrimPrefix(string(problem[1:]), ErrSurvivors.Error()))
	}
	return errors.New(string(problem[1:]))
}

func clearNamed(s *spool.Spool, text string) error {
	names, tmpDir, _ := strings.Cut(text, ":")
	lost := map[spool.Attempt]spool.Record{}
	for name := range strings.SplitSeq(names, ",") {
		attempt, err := spool.ParseAttempt(name)
		if err != nil {
			return err
		}
		lost[attempt], _ = s.Read(attempt) // without a record, its processes still have their mark
	}
	return ClearLost(s, tmpDir, lost)
}

func socketPair() (ours *net.UnixConn, theirs *os.File, _ error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	theirs = os.NewFile(uintptr(fds[1]), "socket")
	ours, err = toConn(os.NewFile(uintptr(fds[0]), "socket"))
	if err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return ours, theirs, nil
}

// toConn takes over a Unix socket.
func toConn(file *os.File) (*net.UnixConn, error) {
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	socket, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		return nil, errors.Join(unix.EAFNOSUPPORT, conn.Close())
	}
	return socket, nil
}

// receivedConn returns the socket in a control message.
func receivedConn(control []byte) (*net.UnixConn, error) {
	if messages, _ := unix.ParseSocketControlMessage(control); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == 1 {
			return toConn(os.NewFile(uintptr(fds[0]), "socket"))
		}
	}
	return nil, unix.EMFILE // the kernel drops a descriptor for which the process has no room
}

func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }
