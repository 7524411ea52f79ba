package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// ErrLocked is in the chain of Open's error when another process uses the data
// directory.
var ErrLocked = errors.New("another process holds it")

const (
	storeFile    = "raft.db"
	snapshotsDir = "snapshots" // the name that raft.FileSnapshotStore uses
	lockWait     = time.Second // a predecessor that is just exiting gets this long
)

// lockDir makes dir and takes it for this process until release is called.
func lockDir(dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	return lockExisting(dir)
}

// lockExisting is lockDir for a directory that must be there.
func lockExisting(dir string) (release func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	for deadline := time.Now().Add(lockWait); ; time.Sleep(20 * time.Millisecond) {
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
func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // read only
	return f.Sync()
}

// hasRemains says what dir holds of a server, "" for nothing: finished snapshots or a
// write-ahead log.
func hasRemains(dir string) (string, error) {
	for _, log := range []string{walFile, segmentsDir} {
		if _, err := os.Stat(filepath.Join(dir, log)); err == nil {
			return "a write-ahead log is", nil
		}
	}
	entries, err := os.ReadDir(filepath.Join(dir, snapshotsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), ".tmp") {
			return "snapshots are", nil
		}
	}
	return "", err
}

// reapUnfinished removes what a crash left of snapshots that were being written: they
// were never complete, and raft only warns about them.
func reapUnfinished(dir string, logger hclog.Logger) error {
	unfinished, err := filepath.Glob(filepath.Join(dir, snapshotsDir, "*.tmp"))
	if err != nil {
		return err
	}
	for _, path := range unfinished {
		logger.Info("removing unfinished snapshot", "path", path)
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove unfinished snapshot: %w", err)
		}
	}
	return nil
}

// durableSnapshots is raft's FileSnapshotStore with a gap closed. That one fsyncs a
// snapshot's two files, renames their directory and fsyncs the one above, but never the
// directory that holds the two: POSIX allows a power cut to leave it empty.
type durableSnapshots struct {
	raft.SnapshotStore
	dir string // where snapshots are
}

func openSnapshots(dir string, logger hclog.Logger) (*durableSnapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := syncDir(dir); err != nil { // it may just have got its snapshots directory
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return &durableSnapshots{SnapshotStore: files, dir: filepath.Join(dir, snapshotsDir)}, nil
}

func (s *durableSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	return &durableSink{SnapshotSink: sink, dir: filepath.Join(s.dir, sink.ID()+".tmp")}, nil
}

type durableSink struct {
	raft.SnapshotSink
	dir  string // of the unfinished snapshot
	done bool
}

func (s *durableSink) Close() error {
	if s.done { // raft closes twice
		return nil
	}
	s.done = true
	if err := syncDir(s.dir); err != nil {
		return errors.Join(err, s.Cancel())
	}
	return s.SnapshotSink.Close()
}
