package consensus

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// watchedSnapshots stands between raft and the snapshot store as watchedLog does for the
// log. raft itself only logs a failed snapshot and lets the log grow.
type watchedSnapshots struct {
	raft.SnapshotStore
	watch     *watch
	committed *raftstate.Committed
	newest    *raftstate.NewestSnapshot
	started   func() bool
	stopping  func() bool
	record    func(index uint64) error // see Member.recordSnapshot
}

func (s *watchedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	if s.watch.life.isDead() {
		return nil, errDead
	}
	since, end := s.watch.begin(DeathStalledStore, "create snapshot")
	defer end()
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, s.check("create snapshot", err)
	}
	s.watch.progressed()
	return &watchedSink{SnapshotSink: sink, since: since, index: index, term: term, store: s}, nil
}

func (s *watchedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	return list, s.check("list snapshots", err)
}

func (s *watchedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, s.check("open snapshot "+id, err)
	}
	s.newest.Record(raftstate.SnapshotMark{Index: meta.Index, Bytes: meta.Size})
	s.committed.Record(meta.ConfigurationIndex, meta.Configuration) // committed, or it would not be in a snapshot
	return meta, &watchedReader{ReadCloser: reader, id: id, store: s}, nil
}

// check makes an error fatal, except for files deleted under a running member: raft retries, and exiting would
// lose the copy that snapfile.Store holds.
func (s *watchedSnapshots) check(doing string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", doing, err)
	if !errors.Is(err, fs.ErrNotExist) || !s.started() {
		s.watch.life.die(DeathSnapshotStore, err, s.watch.now())
	}
	return err
}

// errStopping interrupts who writes or restores a snapshot when the member closes: with a
// million jobs that takes longer than anybody waits for a process to end.
var errStopping = errors.New("this member is stopping")

// watchedSink is a snapshot being written. Close is not timed: making gigabytes durable
// may take long, and runs beside the main loop.
type watchedSink struct {
	raft.SnapshotSink
	since time.Time // when it was begun
	index uint64    // the last entry in the snapshot
	term  uint64    // of that entry
	bytes int64     // written so far
	store *watchedSnapshots
}

func (s *watchedSink) Write(b []byte) (int, error) {
	if s.store.stopping() {
		return 0, errStopping
	}
	_, end := s.store.watch.begin(DeathStalledStore, "write snapshot")
	defer end()
	n, err := s.SnapshotSink.Write(b)
	s.bytes += int64(n)
	s.store.watch.progressed()
	return n, s.store.check("write snapshot "+s.ID(), err)
}

func (s *watchedSink) Close() error {
	if err := s.store.check("finish snapshot "+s.ID(), s.SnapshotSink.Close()); err != nil {
		return err
	}
	if err := s.store.check("record snapshot "+s.ID(), s.store.record(s.index)); err != nil {
		return err
	}
	s.store.watch.took(OperationSnapshot, s.since)
	s.store.newest.Record(raftstate.SnapshotMark{Index: s.index, Bytes: s.bytes})
	return nil
}

// watchedReader is a snapshot being read, to restore it here or to send it.
type watchedReader struct {
	io.ReadCloser
	id    string
	store *watchedSnapshots
}

func (r *watchedReader) Read(b []byte) (int, error) {
	if r.store.stopping() {
		return 0, errStopping
	}
	n, err := r.ReadCloser.Read(b)
	if err == io.EOF {
		return n, err
	}
	r.store.watch.progressed()
	return n, r.store.check("read snapshot "+r.id, err)
}
