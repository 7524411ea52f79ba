// Package snapshots writes the state as a stream of records, and reads such a stream of any released version.
package snapshots

import (
	"bufio"
	"encoding/binary"
	"hash"
	"hash/crc64"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// CurrentVersion is what this version writes, and the newest that it reads. It grows
// when an older version could not restore what is written, or not to the same state.
//
// Version 2 added plugins, version 3 that the state was restored, and states on their way.
// Version 4 added holds, and jobs to be queued again. Version 5 added generic resources,
// the terms of jobs and the specification of the cluster. Version 6 added what checks hold
// against nodes, what attempts used, attempts whose jobs were queued again, bills, tokens and
// the audit trail. Version 7 added what jobs used on their other nodes, and promises.
// Version 8 added data feeds, plugin state, finished steps, agent certificates, revocations and removed nodes,
// and stores payloads as deltas. Version 9 added jobs that end with their client, automations, outages
// of nodes, and edits of the specification. Version 10 added the receipts of writes, the delays of requeued jobs
// and the jobs of another batch system. Version 11 added whom a token acts for, released placements
// and the time of the restored snapshot. Version 12 added job tables, and the level that the cluster was upgraded from.
// Version 13 added the launch names of jobs, keys of the specification, and the shared settings.
// Version 14 added the groups of payloads, the backlog, records of some of an array's elements, and bills without a
// specification.
const CurrentVersion = 14

// versionOfDeltas is the first snapshot version that stores payloads as deltas.
const versionOfDeltas = 8

// snapshotVersions has the version by feature level, from 1: controllers of the version before can read what
// is written until all are upgraded.
var snapshotVersions = [wire.FeatureLevel]uint32{5, 6, 7, 8, 9, 10, 11, 12, 13, CurrentVersion}

// trailerBytes is the length of the checksum behind the last record: the CRC-64 (ECMA)
// of every byte before it, big-endian.
const trailerBytes = 8

// newChecksum returns the hash that closes a snapshot.
func newChecksum() hash.Hash64 { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// Write writes a state in the format of a feature level, and returns the number of bytes.
func Write(w io.Writer, v *db.State, level uint32) (int64, error) {
	sw := &writer{out: bufio.NewWriterSize(w, 64<<10), sum: newChecksum()}
	sw.writeRecords(v, level)
	sw.write(binary.BigEndian.AppendUint64(nil, sw.sum.Sum64()))
	if sw.err == nil {
		sw.err = sw.out.Flush()
	}
	return sw.written - int64(sw.out.Buffered()), sw.err
}

func (w *writer) writeRecords(v *db.State, level uint32) {
	version := snapshotVersions[level-1]
	var settings *wire.SharedSettings
	if v.Settings != nil {
		settings = wire.FromSharedSettings(*v.Settings)
	}
	w.record(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Header{Header: &wire.SnapshotHeader{
		Version: version, Index: v.Index, TimeUnixNano: db.UnixNano(v.At), NextJob: uint64(v.NextJob), PluginsSeeded: v.Seeded,
		RestoredIndex: v.Restored, Restores: v.Restores, Skipped: wire.FromIDRanges(v.SkippedIDs()), SavedUnixNano: db.UnixNano(v.SavedAt),
		UpgradedFrom: v.UpgradedFrom, Rebuild: wire.FromRebuild(v.Rebuild), Backup: wire.FromBackupStatus(v.Backup),
		ImportLease: wire.FromImportLease(v.ImportLease), SharedSettings: settings,
		MailIndex: v.Mail.Index, MailUntilUnixNano: db.UnixNano(v.Mail.Until), FormerAccounts: wire.FromFormerAccounts(v.FormerAccounts()),
		Bills: v.Billing && level >= feature.OneBehaviour, WasNonStrict: v.WasNonStrict,
	}}})
	var payloads db.PayloadWriter
	for record := range v.Everything() {
		if w.err != nil {
			return
		}
		if payload, ok := record.(*db.StoredPayload); ok && version >= versionOfDeltas {
			w.record(payloads.Message(payload, v.Tables.Jobs.PayloadOwner(payload.Job)))
		} else {
			w.record(w.encoder.Message(record))
		}
	}
	w.record(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_End{End: &wire.SnapshotEnd{Records: w.records}}})
}

// writer frames records and sums what passes. After its first error it only
// refuses.
type writer struct {
	out     *bufio.Writer
	sum     hash.Hash64
	encoder db.Encoder
	buffer  []byte // reused
	records uint64
	written int64
	err     error
}

// record writes a message with its length in front.
func (w *writer) record(message *wire.SnapshotRecord) {
	if w.err != nil {
		return
	}
	size := proto.Size(message)
	w.buffer = protowire.AppendVarint(w.buffer[:0], uint64(size))
	options := proto.MarshalOptions{Deterministic: true, UseCachedSize: true}
	if w.buffer, w.err = options.MarshalAppend(w.buffer, message); w.err != nil {
		return
	}
	w.records++
	w.write(w.buffer)
}

func (w *writer) write(data []byte) {
	if w.err != nil {
		return
	}
	w.sum.Write(data) // a hash never fails
	var n int
	n, w.err = w.out.Write(data)
	w.written += int64(n)
}
