package state

import (
	"bufio"
	"encoding/binary"
	"hash"
	"hash/crc64"
	"io"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// snapshotVersion is what this version writes, and the newest that it reads. It grows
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
// and the time of the restored snapshot.
const snapshotVersion = 11

// versionOfDeltas is the first snapshot version that stores payloads as deltas.
const versionOfDeltas = 8

// snapshotVersions has the version by feature level, from 1: controllers of the version before can read what
// is written until all are upgraded.
var snapshotVersions = [wire.FeatureLevel]uint32{5, 6, 7, 8, 9, 10, snapshotVersion}

// trailerBytes is the length of the checksum behind the last record: the CRC-64 (ECMA)
// of every byte before it, big-endian.
const trailerBytes = 8

// newChecksum returns the hash that closes a snapshot.
func newChecksum() hash.Hash64 { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// Snapshot is a state to be written out. It holds a view, so taking one costs nothing
// and nothing that happens later changes what it writes.
type Snapshot struct {
	view  *View
	level uint32
}

// Snapshot returns the newest state for writing. It never fails today; the error is
// Raft's convention.
func (s *Store) Snapshot() (*Snapshot, error) {
	s.writer.Lock()
	defer s.writer.Unlock()
	return &Snapshot{view: s.View(), level: s.level}, nil
}

// Index returns the index of the last entry in the snapshot.
func (s *Snapshot) Index() uint64 { return s.view.Index() }

// WriteTo streams the snapshot, as core/wire/log.proto describes it, followed by the
// checksum. Equal states write equal bytes. It returns the bytes written and the first
// error of w.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	return writeSnapshot(w, &s.view.data, s.level)
}

// writeSnapshot writes a state in the format of a feature level, and returns the number of bytes.
func writeSnapshot(w io.Writer, v *data, level uint32) (int64, error) {
	sw := &snapshotWriter{out: bufio.NewWriterSize(w, 64<<10), sum: newChecksum()}
	sw.writeRecords(v, snapshotVersions[level-1])
	sw.write(binary.BigEndian.AppendUint64(nil, sw.sum.Sum64()))
	if sw.err == nil {
		sw.err = sw.out.Flush()
	}
	return sw.written - int64(sw.out.Buffered()), sw.err
}

func (w *snapshotWriter) writeRecords(v *data, version uint32) {
	w.record(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Header{Header: &wire.SnapshotHeader{
		Version: version, Index: v.index, TimeUnixNano: unixNano(v.at), NextJob: uint64(v.nextJob), PluginsSeeded: v.seeded,
		RestoredIndex: v.restored, Restores: v.restores, Skipped: wire.FromIDRanges(v.skippedIDs()), SavedUnixNano: unixNano(v.savedAt),
	}}})
	var payloads payloadWriter
	for record := range v.everything() {
		if w.err != nil {
			return
		}
		if payload, ok := record.(*storedPayload); ok && version >= versionOfDeltas {
			w.record(payloads.message(payload, v.tables.jobs.payloadOwner(payload.job)))
		} else {
			w.record(w.scribe.message(record))
		}
	}
	w.record(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_End{End: &wire.SnapshotEnd{Records: w.records}}})
}

// everything yields all records of the state in the order of a snapshot.
func (v *data) everything() iter.Seq[any] {
	return func(yield func(any) bool) {
		_ = v.stored(yield, tableMembers, tableSpec, tableEdits) &&
			passed(yield, records(v.tables.bills)) &&
			passed(yield, records(v.tables.nodes.names)) &&
			passed(yield, records(v.tables.jobs.ids)) &&
			passed(yield, records(v.tables.attempts)) &&
			passed(yield, records(v.tables.payloads)) &&
			passed(yield, records(v.tables.requests.keys)) &&
			v.stored(yield, tablePlugins, tableSlots, tableEvents, tableUploads, tablePieces, tableTokens, tableAudit, tablePromises) &&
			v.stored(yield, tableFeeds, tableStates, tableEntries) &&
			passed(yield, records(v.tables.steps)) &&
			v.stored(yield, tableCertificates, tableRevocations, tableEvictions) &&
			v.stored(yield, tableCursors, tableBatches, tableCalls, tableAllowances, tableOutages, tableReceipts, tableEndedCalls) &&
			v.stored(yield, tableExternal, tableDrains)
	}
}

// stored yields what is in memdb's tables, and returns whether to go on.
func (v *data) stored(yield func(any) bool, tables ...anyTable) bool {
	for _, table := range tables {
		if !passed(yield, table.Untyped().all(v.read(), nil)) {
			return false
		}
	}
	return true
}

func passed[R any](yield func(any) bool, records iter.Seq[R]) bool {
	for record := range records {
		if !yield(record) {
			return false
		}
	}
	return true
}

// snapshotWriter frames records and sums what passes. After its first error it only
// refuses.
type snapshotWriter struct {
	out     *bufio.Writer
	sum     hash.Hash64
	scribe  scribe
	buffer  []byte // reused
	records uint64
	written int64
	err     error
}

// record writes a message with its length in front.
func (w *snapshotWriter) record(message *wire.SnapshotRecord) {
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

func (w *snapshotWriter) write(data []byte) {
	if w.err != nil {
		return
	}
	w.sum.Write(data) // a hash never fails
	var n int
	n, w.err = w.out.Write(data)
	w.written += int64(n)
}
