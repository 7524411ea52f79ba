package imagestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/retry"
)

var errLocked = errors.New("locked by another process")

// tryLock opens a file and locks it until it is closed. It returns errLocked instead of waiting. The lock may exclude only
// this node's processes, or none if the file system has no locks.
func tryLock(path string, flags, how int) (*os.File, error) {
	for {
		file, err := os.OpenFile(path, flags|unix.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		err = unix.Flock(int(file.Fd()), how|unix.LOCK_NB)
		locked := errors.Is(err, unix.EWOULDBLOCK)
		if !locked && isAt(file, path) {
			return file, nil
		}
		_ = file.Close()
		if locked {
			return nil, errLocked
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

const renewInterval, leaseTerm = 10 * time.Second, 25 * time.Second

// Renew shows nodes that do not see this node's locks that a cached image is in use, until the context ends.
func (i *Image) Renew(ctx context.Context) {
	for running := i.Lease != ""; running; running = retry.Sleep(ctx, renewInterval) {
		_ = os.WriteFile(i.Lease, fmt.Append(nil, time.Now().UnixNano()), 0o600) // if it fails, only the lock protects the image
	}
}

// isRenewed waits until a lease is renewed or expires. A cancelled wait counts as a renewal.
func isRenewed(ctx context.Context, lease string) bool {
	first, _ := os.ReadFile(lease) // opening it also refreshes NFS's attributes
	info, err := os.Stat(lease)
	for start := time.Now(); err == nil && max(time.Since(start), time.Since(info.ModTime())) < leaseTerm; {
		cancelled := !retry.Sleep(ctx, time.Second)
		if now, _ := os.ReadFile(lease); cancelled || !bytes.Equal(now, first) {
			return true
		}
	}
	return false
}
