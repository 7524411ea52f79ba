package imagestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/retry"
)

var errLocked = errors.New("locked by another process")

// tryLock opens a file and locks it until it is closed, also against other nodes. It returns errLocked instead of waiting.
func tryLock(path string, flags, how int) (*os.File, error) {
	for {
		file, err := os.OpenFile(path, flags|unix.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		err = unix.Flock(int(file.Fd()), how|unix.LOCK_NB)
		if err == nil && isAt(file, path) {
			return file, nil
		}
		_ = file.Close()
		switch {
		case errors.Is(err, unix.EWOULDBLOCK):
			return nil, errLocked
		case err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ESTALE):
			return nil, fmt.Errorf("lock %s: %w; the file system must support flock", path, err)
		}
	}
}

// isAt reports whether an open file was not removed or replaced.
func isAt(file *os.File, path string) bool {
	open, err := file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(path)
	return err == nil && os.SameFile(open, named)
}

// tryExclusive creates a lock file if it is missing. NFS locks a file exclusively only if it is open for writing.
func tryExclusive(path string) (*os.File, error) {
	return tryLock(path, os.O_CREATE|os.O_RDWR, unix.LOCK_EX)
}

// awaitLock polls for a lock, so that it can be cancelled. It returns nil and no error once giveUp returns true.
func awaitLock(ctx context.Context, path string, giveUp func() bool) (*os.File, error) {
	backoff := retry.New(5*time.Millisecond, 500*time.Millisecond, retry.HalfJitter)
	for {
		file, err := tryExclusive(path)
		if !errors.Is(err, errLocked) {
			return file, err
		}
		if giveUp() {
			return nil, nil
		}
		if !retry.Sleep(ctx, backoff.Next()) {
			return nil, context.Cause(ctx)
		}
	}
}
