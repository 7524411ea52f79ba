package runcmd

import (
	"errors"
	"io"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// foregroundInterval is how often a process in the background tries its terminal again. The shell's fg sends no signal
// to a process that runs.
const foregroundInterval = 100 * time.Millisecond

// inForeground returns stdin. If that is a terminal, a read in the background waits for the foreground, where it would
// otherwise stop the whole process.
func inForeground(stdin io.Reader) io.Reader {
	if file, ok := stdin.(*os.File); ok && view.IsTerminal(file) {
		return foregroundReader{file}
	}
	return stdin
}

type foregroundReader struct{ terminal *os.File }

func (r foregroundReader) Read(p []byte) (int, error) {
	// With SIGTTIN blocked, a read in the background fails with EIO. Ignoring the signal would be inherited by tasks.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var blocked, before unix.Sigset_t
	blocked.Val[0] = 1 << (unix.SIGTTIN - 1)
	if err := unix.PthreadSigmask(unix.SIG_BLOCK, &blocked, &before); err != nil {
		return 0, err
	}
	defer func() { _ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil) }()
	for {
		began := r.inBackground()
		if n, err := r.terminal.Read(p); !errors.Is(err, unix.EIO) || !began && !r.inBackground() {
			return n, err
		}
		time.Sleep(foregroundInterval)
	}
}

func (r foregroundReader) inBackground() bool {
	group, err := unix.IoctlGetUint32(int(r.terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && group != 0 && int(group) != unix.Getpgrp()
}
