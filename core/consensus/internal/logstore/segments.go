package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// A store of formatSegments has its log in the segment files of hashicorp/raft-wal, as checksummed records. Its
// identity, term and vote are in the bbolt file. Open converts it: one transaction takes in all entries and changes the
// format, and only then are the segments deleted. So after a crash, the format says which of the two is the log.

const (
	segmentsDir   = "log"
	segmentsIndex = "wal-meta.db" // raft-wal's list of live segments
	segmentBytes  = 8 << 20       // of the file that raft-wal adds if the last one is missing

	// highWaterKey is in the identity bucket. It has an index that the log must reach, because raft-wal treats a corrupt
	// or missing tail as a torn write.
	highWaterKey = "reached"
)

// convertSegments moves the log into the bbolt file, and returns the identity with its new format.
func (s *boltStore) convertSegments(dir string, id identity.Record) (identity.Record, error) {
	id.Format = formatWithoutWAL
	encoded, err := encodeIdentity(id)
	if err != nil {
		return id, err
	}
	err = s.update(func(tx *bolt.Tx) error {
		last, err := copySegments(filepath.Join(dir, segmentsDir), s.logBucket(tx), id.Cluster != "")
		if err != nil {
			return err
		}
		bucket := s.identityBucket(tx)
		if mark := bucket.Get([]byte(highWaterKey)); len(mark) == 8 && last < binary.BigEndian.Uint64(mark) {
			return datadir.Damage{File: segmentsDir, Offset: -1}.Wrap(
				fmt.Errorf("%w: it ends at entry %d, but had reached entry %d", datadir.ErrCorrupt, last, binary.BigEndian.Uint64(mark)))
		}
		return errors.Join(bucket.Delete([]byte(highWaterKey)), bucket.Put(identityKey, encoded))
	})
	if err != nil {
		return id, err
	}
	return id, s.init(false)
}

// copySegments verifies each entry and adds it to a bucket. Without a cluster it adds none: the entries are then those of
// an interrupted bootstrap, which were never acknowledged.
func copySegments(path string, to *bolt.Bucket, hasCluster bool) (last uint64, _ error) {
	to.FillPercent = 1.0
	var report datadir.Report
	var failed error
	_, last, err := readSegments(path, &report, func(r Record) {
		report.AddAt(r.File, r.Offset, r.Index, r.Decode(new(raft.Log)))
		if hasCluster && failed == nil {
			failed = to.Put(logKey(r.Index), r.Bytes)
		}
	})
	return last, errors.Join(err, failed, report.Err())
}

// scanSegments visits the records of a closed log. It works on a copy because raft-wal has no read-only mode.
func scanSegments(dir string, report *datadir.Report, visit func(Record)) (first, last uint64, err error) {
	path, err := os.MkdirTemp("", "rowel-log-")
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(path) //nolint:errcheck // a copy
	if err := os.CopyFS(path, os.DirFS(filepath.Join(dir, segmentsDir))); err != nil {
		return 0, 0, err
	}
	return readSegments(path, report, visit)
}

// readSegments visits the records in raft-wal's directory, and adds corruption to the report.
func readSegments(path string, report *datadir.Report, visit func(Record)) (first, last uint64, err error) {
	log, err := openSegments(path)
	if err != nil {
		report.Add(segmentsDir, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err))
		return 0, 0, nil
	}
	defer log.Close() //nolint:errcheck // nothing was appended
	if first, err = log.FirstIndex(); err == nil {
		last, err = log.LastIndex()
	}
	for at := max(first, 1); at <= last && err == nil; at++ {
		var stored raft.Log
		if problem := catchFaults(func() error { return log.GetLog(at, &stored) }); problem != nil {
			report.AddAt(segmentsDir, -1, at, fmt.Errorf("%w: %w", datadir.ErrCorrupt, problem))
			continue
		}
		visit(Record{Index: at, Bytes: stored.Data, File: segmentsDir, Offset: -1})
	}
	return first, last, err
}

// openSegments rejects a directory without an index, which raft-wal would treat as an empty log.
func openSegments(path string) (log *raftwal.WAL, err error) {
	if _, err := os.Stat(filepath.Join(path, segmentsIndex)); err != nil {
		return nil, err
	}
	index := new(metadb.BoltMetaDB)
	err = catchFaults(func() (err error) {
		log, err = raftwal.Open(path,
			raftwal.WithLogger(hclog.NewNullLogger()), raftwal.WithSegmentSize(segmentBytes), raftwal.WithMetaStore(index))
		return err
	})
	if err != nil {
		_ = index.Close() // raft-wal would keep its lock
	}
	return log, err
}
