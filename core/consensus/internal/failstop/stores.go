package failstop

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// LogStore stands between raft and the log store: it times every call, declares the
// member dead at the first error, and tells progress which entries there are.
type LogStore struct {
	raft.LogStore
	Ops      *Operations
	Progress *raftstate.Progress
	Started  func() bool     // whether raft runs, see fatal
	Appended chan<- struct{} // see proposer.stored
}

// IsMonotonic passes on what the store below says of itself.
func (l *LogStore) IsMonotonic() bool {
	m, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

func (l *LogStore) FirstIndex() (uint64, error) {
	index, err := l.LogStore.FirstIndex()
	return index, l.check("first index", err)
}

func (l *LogStore) LastIndex() (uint64, error) {
	index, err := l.LogStore.LastIndex()
	return index, l.check("last index", err)
}

func (l *LogStore) GetLog(index uint64, entry *raft.Log) error {
	_, end := l.Ops.Begin(DeathStalledStore, "read log entry")
	defer end()
	err := l.LogStore.GetLog(index, entry)
	if err == nil {
		l.Progress.Stored(entry)
		return nil
	}
	if errors.Is(err, raft.ErrLogNotFound) {
		return raft.ErrLogNotFound // raft compares without errors.Is
	}
	err = l.check("read log entry", err)
	fatal(l.Started)
	return err
}

func (l *LogStore) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *LogStore) StoreLogs(entries []*raft.Log) error {
	if l.Ops.Failure.Failed() {
		return ErrFailed
	}
	_, end := l.Ops.Begin(DeathStalledStore, OperationAppend)
	defer end()
	if err := l.check("append to log", l.LogStore.StoreLogs(entries)); err != nil {
		return err
	}
	for _, entry := range entries {
		l.Progress.Stored(entry)
	}
	select {
	case l.Appended <- struct{}{}:
	default:
	}
	return nil
}

// DeleteRange is not timed: it is many short transactions, and a disk that stalls in one
// of them stalls the next append, or the main loop, as well.
func (l *LogStore) DeleteRange(lowest, highest uint64) error {
	if l.Ops.Failure.Failed() {
		return ErrFailed
	}
	l.Progress.Removed(lowest, highest)
	return l.check("truncate log", l.LogStore.DeleteRange(lowest, highest))
}

func (l *LogStore) check(doing string, err error) error {
	if err != nil {
		err = fmt.Errorf("%s: %w", doing, err)
		l.Ops.Failure.Fail(DeathLogStore, err, time.Now())
	}
	return err
}

// StableStore is the same for the stable store.
type StableStore struct {
	raft.StableStore
	Ops     *Operations
	Started func() bool
}

func (s *StableStore) Get(key []byte) ([]byte, error) {
	_, end := s.Ops.Begin(DeathStalledStore, "read "+string(key))
	defer end()
	value, err := s.StableStore.Get(key)
	return value, s.check("read "+string(key), err)
}

func (s *StableStore) GetUint64(key []byte) (uint64, error) {
	_, end := s.Ops.Begin(DeathStalledStore, "read "+string(key))
	defer end()
	value, err := s.StableStore.GetUint64(key)
	return value, s.check("read "+string(key), err)
}

func (s *StableStore) Set(key, value []byte) error {
	if s.Ops.Failure.Failed() {
		return ErrFailed
	}
	_, end := s.Ops.Begin(DeathStalledStore, "write "+string(key))
	defer end()
	return s.check("write "+string(key), s.StableStore.Set(key, value))
}

func (s *StableStore) SetUint64(key []byte, value uint64) error {
	if s.Ops.Failure.Failed() {
		fatal(s.Started)
		return ErrFailed
	}
	_, end := s.Ops.Begin(DeathStalledStore, "write "+string(key))
	defer end()
	err := s.check("write "+string(key), s.StableStore.SetUint64(key, value))
	if err != nil {
		fatal(s.Started)
	}
	return err
}

func (s *StableStore) check(doing string, err error) error {
	if err == nil || err.Error() == logstore.ErrKeyNotFound.Error() {
		return err
	}
	err = fmt.Errorf("%s: %w", doing, err)
	s.Ops.Failure.Fail(DeathStableStore, err, time.Now())
	return err
}

// fatal ends the calling goroutine of raft, deferred clean-up included, where raft would
// answer the store's error with a panic that takes the process down with exit code 2.
// The death has been announced by then, and the supervisor ends the process with its
// reason. While Open still builds the instance the error reaches the caller instead.
func fatal(started func() bool) {
	if started() {
		runtime.Goexit()
	}
}

// SnapshotStore stands between raft and the snapshot store as watchedLog does for the
// log. raft itself only logs a failed snapshot and lets the log grow.
type SnapshotStore struct {
	raft.SnapshotStore
	Ops       *Operations
	Committed *raftstate.Committed
	Newest    *raftstate.NewestSnapshot
	Started   func() bool
	Stopping  func() bool
	Record    func(index uint64) error // see Member.recordSnapshot
}

func (s *SnapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	if s.Ops.Failure.Failed() {
		return nil, ErrFailed
	}
	since, end := s.Ops.Begin(DeathStalledStore, "create snapshot")
	defer end()
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, s.check("create snapshot", err)
	}
	s.Ops.Progressed()
	return &Sink{SnapshotSink: sink, since: since, Index: index, Term: term, store: s}, nil
}

func (s *SnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	return list, s.check("list snapshots", err)
}

func (s *SnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, s.check("open snapshot "+id, err)
	}
	s.Newest.Record(raftstate.SnapshotMark{Index: meta.Index, Bytes: meta.Size})
	s.Committed.Record(meta.ConfigurationIndex, meta.Configuration) // committed, or it would not be in a snapshot
	return meta, &watchedReader{ReadCloser: reader, id: id, store: s}, nil
}

// check makes an error fatal, except for files deleted under a running member: raft retries, and exiting would
// lose the copy that snapfile.Store holds.
func (s *SnapshotStore) check(doing string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", doing, err)
	if !errors.Is(err, fs.ErrNotExist) || !s.Started() {
		s.Ops.Failure.Fail(DeathSnapshotStore, err, time.Now())
	}
	return err
}

// ErrStopping interrupts who writes or restores a snapshot when the member closes: with a
// million jobs that takes longer than anybody waits for a process to end.
var ErrStopping = errors.New("this member is stopping")

// Sink is a snapshot being written. Close is not timed: making gigabytes durable
// may take long, and runs beside the main loop.
type Sink struct {
	raft.SnapshotSink
	since time.Time // when it was begun
	Index uint64    // the last entry in the snapshot
	Term  uint64    // of that entry
	bytes int64     // written so far
	store *SnapshotStore
}

func (s *Sink) Write(b []byte) (int, error) {
	if s.store.Stopping() {
		return 0, ErrStopping
	}
	_, end := s.store.Ops.Begin(DeathStalledStore, "write snapshot")
	defer end()
	n, err := s.SnapshotSink.Write(b)
	s.bytes += int64(n)
	s.store.Ops.Progressed()
	return n, s.store.check("write snapshot "+s.ID(), err)
}

func (s *Sink) Close() error {
	if err := s.store.check("finish snapshot "+s.ID(), s.SnapshotSink.Close()); err != nil {
		return err
	}
	if err := s.store.check("record snapshot "+s.ID(), s.store.Record(s.Index)); err != nil {
		return err
	}
	s.store.Ops.took(OperationSnapshot, s.since)
	s.store.Newest.Record(raftstate.SnapshotMark{Index: s.Index, Bytes: s.bytes})
	return nil
}

// watchedReader is a snapshot being read, to restore it here or to send it.
type watchedReader struct {
	io.ReadCloser
	id    string
	store *SnapshotStore
}

func (r *watchedReader) Read(b []byte) (int, error) {
	if r.store.Stopping() {
		return 0, ErrStopping
	}
	n, err := r.ReadCloser.Read(b)
	if err == io.EOF {
		return n, err
	}
	r.store.Ops.Progressed()
	return n, r.store.check("read snapshot "+r.id, err)
}
