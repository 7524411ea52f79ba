package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// segments is a store whose log is in the files of hashicorp/raft-wal. Its identity, its term and its
// votes stay in the bbolt file, and how far the log had come, now and then: raft-wal takes
// what is damaged or missing at the end of a log for a write that was interrupted. An entry is there as
// the record that the bbolt file would have, with its checksum: raft-wal looks at none when it reads.
type segments struct {
	*store
	log     *raftwal.WAL
	opened  fs.FileInfo // of segmentsIndex
	reached uint64      // guarded by mu; what reachedKey says
}

// reachedKey is beside the identity: the log is to end there or later.
const reachedKey = "reached"

// reachedEvery is how many entries may be added before that is written again.
const reachedEvery = 1024

const (
	segmentsDir   = "log"
	segmentsIndex = "wal-meta.db" // the file of raft-wal that says which others count
)

// openSegments is openStore for a log in segments.
func openSegments(dir, name string, logger hclog.Logger) (*segments, error) {
	s, found, err := openSettled(dir, name, RaftWAL)
	if err != nil {
		return nil, err
	}
	l := &segments{store: s}
	if err := l.open(dir, *found.Identity, logger); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", dir, err), s.Close())
	}
	return l, nil
}

// open opens the log. A store that has none yet gets one.
func (l *segments) open(dir string, id identity.Record, logger hclog.Logger) (err error) {
	path := filepath.Join(dir, segmentsDir)
	if id.Format != formatSegments {
		if err := os.RemoveAll(path); err != nil { // of a first start that was interrupted: nothing was ever kept there
			return err
		}
		if err := os.Mkdir(path, 0o700); err != nil {
			return err
		}
	}
	if l.log, err = openWALFiles(path, logger); err != nil {
		return err
	}
	if l.opened, err = os.Stat(filepath.Join(path, segmentsIndex)); err == nil {
		err = l.begin(dir, id)
	}
	if err != nil {
		return errors.Join(err, l.log.Close())
	}
	return nil
}

// begin notes that the log is here from now on, and clears what a crash left of the first entries of a
// cluster: a store without one has promised nothing to anybody.
func (l *segments) begin(dir string, id identity.Record) error {
	if id.Format != formatSegments {
		id.Format = formatSegments
		return errors.Join(datadir.Sync(dir), l.SaveIdentity(id))
	}
	first, last, err := l.ends()
	if err != nil {
		return err
	}
	if id.Cluster == "" && last > 0 {
		return l.log.DeleteRange(first, last)
	}
	err = l.db.View(func(tx *bolt.Tx) error {
		if value := l.identityBucket(tx).Get([]byte(reachedKey)); len(value) == 8 {
			l.reached = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	if err == nil && last < l.reached {
		err = datadir.Damage{File: segmentsDir, Offset: -1}.Wrap(fmt.Errorf("%w: it ends at entry %d, it had come to entry %d", datadir.ErrCorrupt, last, l.reached))
	}
	return err
}

// reach notes that the log ends at an entry or later.
func (l *segments) reach(index uint64) error {
	err := guard(func() error {
		return l.db.Update(func(tx *bolt.Tx) error { return l.identityBucket(tx).Put([]byte(reachedKey), encodeUint64(index)) })
	})
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.reached = index
	}
	return err
}

func (l *segments) hasReached() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reached
}

func (l *segments) ends() (first, last uint64, err error) {
	if first, err = l.log.FirstIndex(); err == nil {
		last, err = l.log.LastIndex()
	}
	return first, last, err
}

func (l *segments) FirstIndex() (uint64, error) { return l.log.FirstIndex() }

func (l *segments) LastIndex() (uint64, error) { return l.log.LastIndex() }

func (l *segments) GetLog(index uint64, entry *raft.Log) error {
	record, err := l.record(index)
	if err != nil {
		return err
	}
	if err := decodeRecord(index, record, entry); err != nil {
		return datadir.Damage{File: segmentsDir, Offset: -1, Index: index}.Wrap(err)
	}
	return nil
}

func (l *segments) record(index uint64) ([]byte, error) {
	var stored raft.Log
	err := guard(func() error { return l.log.GetLog(index, &stored) })
	switch {
	case errors.Is(err, raftwal.ErrNotFound):
		return nil, raft.ErrLogNotFound
	case err != nil:
		return nil, datadir.Damage{File: segmentsDir, Offset: -1, Index: index}.Wrap(err)
	}
	return stored.Data, nil
}

func (l *segments) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *segments) StoreLogs(entries []*raft.Log) error {
	stored := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		stored[i] = &raft.Log{Index: entry.Index, Data: encodeRecord(entry)}
	}
	if err := l.log.StoreLogs(stored); err != nil || len(entries) == 0 {
		return err
	}
	if last := entries[len(entries)-1].Index; last >= l.hasReached()+reachedEvery {
		return l.reach(last)
	}
	return nil
}

func (l *segments) DeleteRange(lowest, highest uint64) error {
	first, last, err := l.ends()
	if err != nil {
		return err
	}
	remains := last
	if highest >= last {
		if remains = lowest - min(lowest, 1); lowest <= first {
			remains = 0
		}
	}
	if remains < l.hasReached() {
		if err := l.reach(remains); err != nil {
			return err
		}
	}
	return l.log.DeleteRange(lowest, highest)
}

// bootstrap writes the entries first: begin clears them if the identity does not follow.
func (l *segments) Bootstrap(id identity.Record, entries []*raft.Log) error {
	empty, err := l.IsEmpty()
	if err != nil {
		return err
	}
	if !empty {
		return fmt.Errorf("bootstrap cluster %s: %w", id.Cluster, raft.ErrCantBootstrap)
	}
	if err := l.StoreLogs(entries); err != nil {
		return fmt.Errorf("bootstrap cluster %s: %w", id.Cluster, err)
	}
	return l.store.Bootstrap(id, nil)
}

func (l *segments) IsEmpty() (bool, error) {
	last, err := l.log.LastIndex()
	if err != nil || last > 0 {
		return false, err
	}
	return l.store.IsEmpty()
}

func (l *segments) CheckFiles() error {
	info, err := unchanged(l.path, l.file)
	if err != nil {
		return err
	}
	l.file = info
	_, err = unchanged(filepath.Join(filepath.Dir(l.path), segmentsDir, segmentsIndex), l.opened)
	return err
}

func (l *segments) Close() error {
	last, err := l.log.LastIndex()
	if errors.Is(err, raftwal.ErrClosed) {
		return nil
	}
	if err == nil && last > l.hasReached() {
		err = l.reach(last)
	}
	return errors.Join(err, l.log.Close(), l.store.Close())
}

func (l *segments) SizeFrom(index uint64) (bytes int64, last uint64, err error) {
	first, end, err := l.ends()
	for at := max(index, first, 1); at <= end && err == nil; at++ {
		var record []byte
		record, err = l.record(at)
		bytes, last = bytes+int64(len(record)), at
	}
	return bytes, last, err
}

func (l *segments) TailCount(most uint64, limit int64) (entries uint64, err error) {
	first, last, err := l.ends()
	for at := last; at >= max(first, 1) && entries < most && err == nil; at-- {
		var record []byte
		if record, err = l.record(at); int64(len(record)) > limit {
			break
		}
		limit -= int64(len(record))
		entries++
	}
	return entries, err
}
