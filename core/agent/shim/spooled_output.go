package shim

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
)

const (
	// fullSpoolWait is how long a running job's output waits for space before the rest of the stream is discarded.
	fullSpoolWait = 5 * time.Second

	// Sizes of a spooler's buffer. Most jobs write little, and a shim's memory counts for each running job.
	firstBuffer = 4 << 10
	maxBuffer   = 64 << 10
)

var errOutputLimit = errors.New("max_output exceeded")

// spooler copies one stream of a job from a pipe to its file in the spool. A job that wrote to the file itself could
// ignore write errors, and would empty the file by opening /dev/stdout.
type spooler struct {
	job  *job
	pipe *os.File      // non-blocking
	file *os.File      // appends
	over chan struct{} // closed when the job's processes are gone
	done sync.WaitGroup

	// Only run uses these, and then close.
	buffer []byte
	size   uint64 // of the file
	lost   error  // why the rest of the stream is discarded; nil: it is not
}

// spoolOutput creates a file in the spool and returns the pipe that leads to it.
func (j *job) spoolOutput(path string, acc account) (*os.File, error) {
	file, err := j.spool.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|os.O_TRUNC|unix.O_NOFOLLOW)
	if err != nil {
		return nil, err
	}
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		return nil, errors.Join(os.NewSyscallError("pipe2", err), file.Close())
	}
	_ = unix.SetNonblock(ends[0], true) // it cannot fail on a new pipe
	s := &spooler{job: j, pipe: os.NewFile(uintptr(ends[0]), path), file: file, over: make(chan struct{})}
	j.spoolers = append(j.spoolers, s)
	s.done.Go(s.run)
	theirs := os.NewFile(uintptr(ends[1]), path)
	if c := acc.credential; c != nil { // the pipe too, or the job could not open /dev/stdout
		if err := errors.Join(file.Chown(int(c.Uid), int(c.Gid)), theirs.Chown(int(c.Uid), int(c.Gid))); err != nil {
			return nil, errors.Join(err, theirs.Close())
		}
	}
	return theirs, nil
}

// closeSpoolers stores the rest of the job's output, and returns why some is lost, if it is.
func (j *job) closeSpoolers() (lost error) {
	for _, s := range j.spoolers {
		if err := s.close(); err != nil && lost == nil && !errors.Is(err, errOutputLimit) {
			lost = err
		}
	}
	j.spoolers = nil
	return lost
}

func (s *spooler) run() {
	if raw, err := s.pipe.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool { // close ends it with a deadline
			for !chans.Closed(s.over) {
				if n, err := s.pass(fd); n == 0 {
					return err != unix.EAGAIN
				}
			}
			return true
		})
	}
}

// close does not wait for the end of the pipe, which a process outside the job may hold open.
func (s *spooler) close() error {
	close(s.over)
	_ = s.pipe.SetReadDeadline(time.Unix(1, 0))
	s.done.Wait()
	if raw, err := s.pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			left, _ := unix.IoctlGetInt(int(fd), unix.TIOCINQ)
			for n := 1; left > 0 && n > 0; left -= n {
				n, _ = s.pass(fd)
			}
		})
	}
	_ = s.pipe.Close()
	if err := s.file.Close(); err != nil && s.lost == nil {
		s.lose(err)
	}
	return s.lost
}

// pass reads once. It returns 0 and EAGAIN if there is nothing to read now, and 0 otherwise at the end.
func (s *spooler) pass(fd uintptr) (n int, err error) {
	if s.buffer == nil {
		s.buffer = make([]byte, firstBuffer)
	}
	for err = unix.EINTR; err == unix.EINTR; {
		n, err = unix.Read(int(fd), s.buffer)
	}
	if n <= 0 {
		return 0, err
	}
	if s.lost == nil {
		if err := s.store(s.buffer[:n]); err != nil {
			s.lose(err)
		}
	}
	if n == firstBuffer && len(s.buffer) == firstBuffer {
		s.buffer = make([]byte, maxBuffer)
	}
	return n, nil
}

// store appends data as far as max_output allows. The job's writes block while it waits for space.
func (s *spooler) store(data []byte) error {
	var limit error
	if most := s.job.order.GetMaxOutput(); most > 0 && s.size+uint64(len(data)) > most {
		data, limit = data[:most-s.size], errOutputLimit
	}
	write := func() error {
		n, err := s.file.Write(data)
		data, s.size = data[n:], s.size+uint64(n)
		return err
	}
	for began := time.Now(); ; {
		var err error = &os.PathError{Op: "write", Path: s.file.Name(), Err: unix.ENOSPC}
		if s.size+uint64(len(data)) <= spool.SmallOutput || s.job.spool.Reserve(len(data)) {
			err = s.job.spool.WithRoom(write)
		}
		switch {
		case err == nil:
			return limit
		case !spool.IsFull(err):
			return err
		case chans.Closed(s.over) || time.Since(began) > fullSpoolWait:
			return fmt.Errorf("no space left for the output file: %w", err)
		}
		select {
		case <-s.over:
		case <-time.After(fullSpoolWait / 10):
		}
	}
}

// lose marks the file for its readers. Only max_output ends the job early: a full spool need not be its fault.
func (s *spooler) lose(why error) {
	j := s.job
	s.lost = why
	err := os.Chmod(s.file.Name(), 0o600|spool.Incomplete)
	if !errors.Is(why, errOutputLimit) {
		j.backlog.fail(fmt.Errorf("output is lost: %w", errors.Join(why, err)))
		return
	}
	j.stop(core.JobReport{State: core.JobFailed, Message: fmt.Sprintf(
		"output exceeded the %d MiB that %s keeps for a job: submit it with --output FILE", j.order.GetMaxOutput()>>20, j.node)})
}
