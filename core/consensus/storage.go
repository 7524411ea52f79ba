package consensus

import (
	"context"
	"io"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/divergence"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/offline"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/snapshot"
)

// The values of Config.LogStore.
const (
	LogBolt    = logstore.Bolt    // a bbolt file behind a write-ahead log
	LogRaftWAL = logstore.RaftWAL // the segment files of hashicorp/raft-wal
)

// ErrCorrupt is wrapped by every error that reports corrupt stored data. Such data is never repaired or
// removed automatically.
var ErrCorrupt = datadir.ErrCorrupt

// ErrLocked is wrapped by the errors of Open and OpenOffline when another process uses the data directory.
var ErrLocked = datadir.ErrLocked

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

// TakeSnapshot compacts the log of this member and returns the snapshot that came of it,
// for OpenSnapshot to read, and its length in bytes. It holds everything that was applied
// here before the call; after Barrier that is everything that was acknowledged anywhere.
// The caller closes it. An Unavailable error says that there is none at the moment.
func (m *Member) TakeSnapshot(ctx context.Context) (io.ReadCloser, int64, error) {
	return snapshot.Take(ctx, m.server, m.parts.snapshots)
}

// ErrQuarantined is in the chain of Open's error for a store that was set aside because
// its state differed from that of the other servers.
var ErrQuarantined = divergence.ErrQuarantined

// ErrNoStore is in the chain of OpenOffline's error when the directory is none of a
// server.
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

// OpenOffline locks the directory that holds raft.db and snapshots, or the data_dir above
// it. The error has ErrLocked in its chain when a server runs there, and ErrNoStore when
// none ever did; nothing is made. The caller closes what it gets.
func OpenOffline(dir string, meaning Meaning) (*Offline, error) {
	return offline.Open(dir, meaning, dialTCP)
}
