package consensus

import (
	"bytes"
	"context"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/divergence"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/offline"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/snapshot"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// ErrCorrupt is wrapped by every error that reports corrupt stored data. Such data is never repaired or
// removed automatically.
var ErrCorrupt = datadir.ErrCorrupt

// ErrLocked is wrapped by the errors of Open and OpenOffline when another process uses the data directory.
var ErrLocked = datadir.ErrLocked

// LockDir takes the lock that a running member holds on its data directory, until release is called.
func LockDir(dir string) (release func(), _ error) { return datadir.Lock(dir) }

// SyncDir makes the creation and renaming of a directory's files durable.
func SyncDir(dir string) error { return datadir.Sync(dir) }

// Damage describes corruption in a data directory: its File (relative to Offline.Dir), byte Offset (-1 if unknown),
// log Index (0 for none) and Problem.
type Damage = datadir.Damage

// SnapshotHeader describes a snapshot: its Format, the Index, Term and time (At) of its state, the ClusterID and
// Cluster name, and the Version and feature Level that wrote it.
type SnapshotHeader = snapfile.SnapshotHeader

// SnapshotReader is an io.Reader for the state in a snapshot. It returns io.EOF only after verifying the checksum,
// which its SHA256 method then returns. Its Header field describes the snapshot.
type SnapshotReader = snapfile.SnapshotReader

// OpenSnapshot reads the header of a snapshot of any format. Its errors, and those of Read, wrap ErrCorrupt if the
// snapshot is corrupt.
func OpenSnapshot(r io.Reader) (*SnapshotReader, error) { return snapfile.NewReader(r) }

// Machine is the replicated state machine that a member drives, with the methods Reach, Apply, Snapshot, Restore and
// Digest. Package internal/fsm documents their contract.
type Machine = fsm.Machine

// Snapshot is an immutable state. Its method WriteTo runs concurrently with Machine.Apply.
type Snapshot = fsm.Snapshot

// TakeSnapshot compacts the log and returns the new snapshot, for OpenSnapshot, with its size. It holds everything that
// this member applied before the call. The caller closes it. Unavailable: there is none at the moment.
func (m *Member) TakeSnapshot(ctx context.Context) (io.ReadCloser, int64, error) {
	return snapshot.Take(ctx, m.server, m.parts.snapshots)
}

// EncodeSnapshot returns a state of this member's machine as a snapshot for OpenSnapshot. index and at are those of its
// last entry. It writes nothing to the disk, which may be full.
func (m *Member) EncodeSnapshot(state Snapshot, index uint64, at time.Time) ([]byte, error) {
	if err := m.server.Usable(); err != nil {
		return nil, err
	}
	if index == 0 {
		return nil, core.Errorf(core.Unavailable, "this controller has no state yet")
	}
	header := m.fsm.Header
	header.ClusterID = m.ClusterID()
	header.Index = index
	header.At = at
	header.Level = m.level.Cluster()
	const maxPredecessors = 8 // keeps the header small
	predecessors := m.RecoveredFrom()
	first := max(0, len(predecessors)-maxPredecessors)
	header.Replaces = strings.Join(predecessors[first:], " ")
	if term, found := m.termOf(index); found {
		header.Term = term
	}

	var file bytes.Buffer
	err := snapfile.Write(&file, header, state)
	return file.Bytes(), err
}

// termOf returns the term of a log entry or, if the entry was compacted, that of the newest snapshot.
func (m *Member) termOf(index uint64) (term uint64, found bool) {
	var entry raft.Log
	if err := m.parts.log.GetLog(index, &entry); err == nil {
		return entry.Term, true
	}
	stored, err := m.parts.snapshots.List()
	if err != nil || len(stored) == 0 {
		return 0, false
	}
	return stored[0].Term, true
}

// ErrQuarantined is wrapped by the error of Open for a store whose state diverged from the majority's.
var ErrQuarantined = divergence.ErrQuarantined

// ErrNoStore is wrapped by the error of OpenOffline for a directory that holds no store.
var ErrNoStore = offline.ErrNoStore

// The types of the offline tools. Package internal/offline documents their fields and methods.
type (
	Offline        = offline.Offline        // the locked data directory of a stopped server
	Meaning        = offline.Meaning        // decodes the commands and states in a store
	Selection      = offline.Selection      // the log entries that Offline.Inspect returns
	Inspection     = offline.Inspection     // the result of Offline.Inspect
	Entry          = offline.Entry          // a log entry
	StoredSnapshot = offline.StoredSnapshot // a snapshot on disk
	Configuration  = offline.Configuration  // the Raft configuration at a log index
	Verification   = offline.Verification   // the result of Offline.Verify
	Recovery       = offline.Recovery       // the plan or the result of a recovery
)

// OpenOffline locks the directory that holds raft.db, or the data_dir above it, and creates nothing. Its error wraps
// ErrLocked if a server runs there, and ErrNoStore if none ever did. The caller closes the result.
func OpenOffline(dir string, meaning Meaning) (*Offline, error) {
	return offline.Open(dir, meaning, nameservice.Dial)
}
