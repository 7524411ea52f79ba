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
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// LogStore wraps raft's log store. It times the calls, makes every error fatal, and reports the entries to Progress.
type LogStore struct {
	raft.LogStore
	Ops      *Operations
	Progress *raftstate.Progress
	Started  func() bool     // whether raft runs; see exitGoroutine
	Appended chan<- struct{} // signalled after each append, without blocking
}

// IsMonotonic implements raft.MonotonicLogStore.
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
	exitGoroutine(l.Started)
	return err
}

func (l *LogStore) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *LogStore) StoreLogs(entries []*raft.Log) error {
	watchdog.FreezeIfAsked(LoopRaft) // its main loop calls this
	if l.Ops.Failure.Failed() {
		return ErrFailed
	}
	_, end := l.Ops.Begin(DeathStalledStore, OperationAppend)
	defer end()
	watchdog.FreezeIfAsked(LoopStore)
	if err := l.check("append to log", l.LogStore.StoreLogs(entries)); err != nil {
		return err
	}
	for _, entry := range entries {
		l.Progress.Stored(entry)
	}
	chans.Notify(l.Appended)
	return nil
}

// DeleteRange is not timed: it is many short transactions, and a stalled disk also stalls the next append.
func (l *LogStore) DeleteRange(lowest, highest uint64) error {
	if l.Ops.Failure.Failed() {
		return ErrFailed
	}
	l.Progress.Removed(lowest, highest)
	return l.check("truncate log", l.LogStore.DeleteRange(lowest, highest))
}

func (l *LogStore) check(action string, err error) error {
	if err != nil {
		err = fmt.Errorf("%s: %w", action, err)
		l.Ops.Failure.Fail(DeathLogStore, err, time.Now())
	}
	return err
}

// StableStore wraps raft's stable store as LogStore does.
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
		exitGoroutine(s.Started)
		return ErrFailed
	}
	_, end := s.Ops.Begin(DeathStalledStore, "write "+string(key))
	defer end()
	err := s.check("write "+string(key), s.StableStore.SetUint64(key, value))
	if err != nil {
		exitGoroutine(s.Started)
	}
	return err
}

func (s *StableStore) check(action string, err error) error {
	if err == nil || err.Error() == logstore.ErrKeyNotFound.Error() {
		return err
	}
	err = fmt.Errorf("%s: %w", action, err)
	s.Ops.Failure.Fail(DeathStableStore, err, time.Now())
	return err
}

// exitGoroutine ends the calling goroutine where raft would panic on a store's error, and so exit 2 instead of 70.
// While raft.NewRaft runs, the error reaches its caller instead.
func exitGoroutine(started func() bool) {
	if started() {
		runtime.Goexit()
	}
}

// SnapshotStore wraps raft's snapshot store as LogStore does. raft itself only logs a failure and lets the log grow.
type SnapshotStore struct {
	raft.SnapshotStore
	Ops       *Operations
	Committed *raftstate.Committed
	Newest    *raftstate.NewestSnapshot
	Started   func() bool
	Stopping  func() bool
	Record    func(index uint64) error // persists the index of a finished snapshot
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
	return meta, &snapshotReader{ReadCloser: reader, id: id, store: s}, nil
}

// check makes an error fatal, except for files deleted under a running member: raft retries, and exiting would
// lose the copy that snapfile.Store holds.
func (s *SnapshotStore) check(action string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", action, err)
	if !errors.Is(err, fs.ErrNotExist) || !s.Started() {
		s.Ops.Failure.Fail(DeathSnapshotStore, err, time.Now())
	}
	return err
}

// ErrStopping interrupts writing or restoring a snapshot when the member closes, because a large one takes too long.
var ErrStopping = errors.New("this member is stopping")

// Sink is a snapshot being written. Close is not timed: it may flush gigabytes, and does not block the main loop.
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

// snapshotReader is a snapshot being read, to restore it here or to send it.
type snapshotReader struct {
	io.ReadCloser
	id    string
	store *SnapshotStore
}

func (r *snapshotReader) Read(b []byte) (int, error) {
	if r.store.Stopping() {
		return 0, ErrStopping
	}
	if r.store.Started() { // a restore has no time limit as a whole, and would otherwise hang with the disk for good
		_, end := r.store.Ops.Begin(DeathStalledStore, "read snapshot")
		defer end()
	}
	n, err := r.ReadCloser.Read(b)
	if err == io.EOF {
		return n, err
	}
	r.store.Ops.Progressed()
	return n, r.store.check("read snapshot "+r.id, err)
}
