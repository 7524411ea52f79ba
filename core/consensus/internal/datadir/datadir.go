package datadir

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// ErrLocked is in the chain of Open's error when another process uses the data
// directory.
var ErrLocked = errors.New("another process holds it")

const (
	StoreFile    = "raft.db"
	SnapshotsDir = "snapshots" // the name that raft.FileSnapshotStore uses
	LockTimeout  = time.Second // a predecessor that is just exiting gets this long
)

// lockDir makes dir and takes it for this process until release is called.
func CreateAndLock(dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	return Lock(dir)
}

// lockExisting is lockDir for a directory that must be there.
func Lock(dir string) (release func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	for deadline := time.Now().Add(LockTimeout); ; time.Sleep(20 * time.Millisecond) {
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Now().After(deadline) {
			break
		}
	}
	_ = f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = ErrLocked
	}
	return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
}

// syncDir makes the entries of dir durable.
func Sync(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // read only
	return f.Sync()
}
