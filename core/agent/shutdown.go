package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	// announcementTime lets the leader learn of a shutdown before a job on another node notices it.
	announcementTime = 500 * time.Millisecond

	shutdownPoll = 200 * time.Millisecond
)

// listenForShutdown takes each connection of EndJobs for an announcement.
func (a *Agent) listenForShutdown() (stop func(), _ error) {
	path := a.spool.ShutdownSocket()
	_ = os.Remove(path) // of an agent that was killed
	listener, err := localsock.Listen(path)
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := listener.AcceptUnix()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil { // out of descriptors
				time.Sleep(shutdownPoll)
				continue
			}
			if peer, err := localsock.Peer(conn); err == nil && (peer.Uid == 0 || int(peer.Uid) == os.Geteuid()) {
				a.obstacles.noteShutdown()
			}
			_ = conn.Close()
		}
	}()
	return func() {
		_ = listener.Close()
		<-done
		_ = os.Remove(path)
	}, nil
}

// EndJobs ends the jobs in a spool as failures of their node, for a shutdown. Each gets SIGTERM, and SIGKILL after its kill
// wait. The agent need not run; if it does, it reports them, and is given no other job for two minutes.
//
// It returns the number of jobs when all have ended, or an error that counts the rest when ctx is done.
func EndJobs(ctx context.Context, spoolDir string) (ended int, _ error) {
	s := spool.At(spoolDir)
	if announceShutdown(s) {
		retry.Sleep(ctx, announcementTime)
	}
	seen := map[spool.Attempt]bool{}
	for {
		running, err := unfinished(s)
		if errors.Is(err, fs.ErrNotExist) { // no agent has ever run here
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		if len(running) == 0 || terminateShims(s)+terminateParents(s, running) == 0 { // a record without a shim is of a job that is lost already
			return len(seen), nil
		}
		for _, attempt := range running {
			seen[attempt] = true
		}
		if !retry.Sleep(ctx, shutdownPoll) {
			return len(seen) - len(running), fmt.Errorf("%d jobs have not ended, such as %s: %w", len(running), running[0].Job, ctx.Err())
		}
		announceShutdown(s)
	}
}

// announceShutdown reports whether an agent has heard it.
func announceShutdown(s *spool.Spool) bool {
	conn, err := localsock.Dial(s.ShutdownSocket())
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(time.Second)) // a closed connection fails below
	_, err = io.Copy(io.Discard, conn)
	return err == nil
}

// unfinished returns the attempts whose record has no end.
func unfinished(s *spool.Spool) (running []spool.Attempt, _ error) {
	attempts, _, err := s.Attempts()
	for _, attempt := range attempts {
		if record, err := s.Read(attempt); err == nil && record.End == nil {
			running = append(running, attempt)
		}
	}
	return running, err
}

// terminateParents sends SIGTERM to the shims of the attempts whose first process runs, and returns their number. It is for
// the shims of an unprivileged agent, which have no socket for ssh sessions.
func terminateParents(s *spool.Spool, attempts []spool.Attempt) (count int) {
	for _, attempt := range attempts {
		record, err := s.Read(attempt)
		if err != nil || record.Process == nil || record.Process.Boot != shim.BootID() {
			continue
		}
		first, err := procfs.Read(record.Process.PID)
		if err != nil || first.Start != record.Process.Start || !shim.IsProcess(first.Parent) {
			continue
		}
		if unix.Kill(first.Parent, unix.SIGTERM) == nil {
			count++
		}
	}
	return count
}

// terminateShims sends SIGTERM to every shim, and returns their number. One without a job ignores it. A shim's own socket
// for ssh sessions tells its PID, whatever its release.
func terminateShims(s *spool.Spool) (count int) {
	names, _ := s.Shims() // unfinished reports a spool that cannot be read
	for _, name := range names {
		conn, err := localsock.Dial(filepath.Join(s.SSHDir(), name))
		if err != nil {
			continue
		}
		if peer, err := localsock.Peer(conn); err == nil && peer.Pid > 0 && unix.Kill(int(peer.Pid), unix.SIGTERM) == nil {
			count++
		}
		_ = conn.Close()
	}
	return count
}
