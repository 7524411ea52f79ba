package snapshots

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/readahead"
	"github.com/rowelhq/rowel/core/wire"
)

// ErrNewerFormat is in the chain if this version is too old for a snapshot.
var ErrNewerFormat = errors.New("unknown snapshot format")

// Read returns the state in a snapshot. Unless renew is 0, all its records count as changed at that index.
func Read(r io.Reader, renew uint64) (*db.State, error) {
	b := newLoader()
	b.renew = renew
	return b.read(newReader(r))
}

// read takes all records of a snapshot and returns the state.
func (b *loader) read(r *reader) (*db.State, error) {
	renew := b.renew
	for batch := range readahead.Map(r.batches, func(batch []encodedRecord) []decodedRecord { return decodeBatch(batch, renew) }) {
		for i := range batch {
			if err := b.addDecoded(&batch[i]); err != nil {
				return nil, batch[i].wrap(err)
			}
		}
	}
	if !b.ended {
		return nil, position{r.records, r.offset}.wrap(errTruncated)
	}
	if err := r.trailer(); err != nil {
		return nil, err
	}
	if b.Rules == nil {
		b.Rules = b.rulesOf(db.NewRules().Spec())
	}
	if err := b.applyEdits(); err != nil {
		return nil, err
	}
	b.preserveDefaults()
	b.InUse = db.CountUsage(b.txn, b.tables.Jobs, b.Rules)
	if err := b.countRates(); err != nil {
		return nil, err
	}
	b.txn.Commit()
	return &db.State{DB: b.database, Tables: b.tables, Head: b.Head, SavedLevel: b.level}, nil
}

// recordKind is a kind of record, by its place in the stream.
type recordKind int

const (
	noRecord recordKind = iota
	headerRecord
	memberRecord
	specRecord
	editRecord
	billRecord
	nodeRecord
	jobRecord
	attemptRecord
	payloadRecord
	requestRecord
	pluginRecord
	slotRecord
	eventRecord
	uploadRecord
	pieceRecord
	tokenRecord
	auditRecord
	promiseRecord
	feedRecord
	stateRecord
	stateEntryRecord
	stepsRecord
	certificateRecord
	revocationRecord
	evictionRecord
	cursorRecord
	batchRecord
	callRecord
	allowanceRecord
	outageRecord
	receiptRecord
	endedCallRecord
	externalRecord
	drainRecord
	jobTableRecord
	taskRecord
	endRecord
)

// loader builds a state from a snapshot's records.
type loader struct {
	db.Head
	database *memdb.MemDB
	txn      *memdb.Txn
	tables   db.Tables
	hasher   db.Hasher
	codec    *db.PayloadCodec

	kind  recordKind // of the last record
	key   string     // of the last record of that kind
	ended bool
	level uint32 // that has the snapshot's version
	renew uint64 // the index at which all of it counts as changed; 0: as the snapshot says

	// arrays has the first record's spec of each array in the snapshot, for the others
	// to share: a hundred thousand elements have one.
	arrays map[core.JobID]arraySpec
	terms  *core.Terms // the last that were read, for the next jobs to share

	edits         []core.SpecEdit
	denies        bool              // see cluster.NewLegacy
	stateBytesDue map[string]uint64 // by plugin: the size of the entries that are still to come
}

type arraySpec struct {
	message *wire.JobSpec
	spec    *core.JobSpec
}

func newLoader() *loader {
	database := db.NewDB()
	return &loader{
		database: database, txn: database.Txn(true), tables: db.NewTables(), codec: db.NewPayloadCodec(),
		arrays: make(map[core.JobID]arraySpec), stateBytesDue: map[string]uint64{},
	}
}

func (b *loader) addDecoded(record *decodedRecord) error {
	switch {
	case record.err != nil:
		return record.err
	case record.job == nil:
		return b.add(record.message, record.number-1)
	}
	if err := b.checkJobID(record.job); err != nil {
		return err
	}
	b.shareTerms(record.job.Spec)
	db.ShareSpec(record.job, b.tables.Jobs.ByID.Get)
	return b.putJob(record.job, record.hash)
}

func (b *loader) addHeader(h *wire.SnapshotHeader) error {
	if b.kind != noRecord {
		return errors.New("a second header")
	}
	if v := h.GetVersion(); v < 1 || v > CurrentVersion {
		return fmt.Errorf("%w %d: this version reads up to %d", ErrNewerFormat, v, CurrentVersion)
	}
	if h.GetNextJob() == 0 {
		return errors.New("the next job has no ID")
	}
	b.kind = headerRecord
	b.FastHash = h.GetVersion() >= snapshotVersions[feature.FastHash-1]
	b.codec.Hasher.Fast = b.FastHash
	b.Index, b.SlotsEdition, b.Revoked = h.GetIndex(), new(db.Edition), new(db.Edition)
	b.At = db.FromUnixNano(h.GetTimeUnixNano())
	b.NextJob, b.Skipped = core.JobID(h.GetNextJob()), new(wire.ToIDRanges(h.GetSkipped()))
	b.Seeded = h.GetPluginsSeeded()
	b.Restored, b.Restores, b.SavedAt = h.GetRestoredIndex(), h.GetRestores(), db.FromUnixNano(h.GetSavedUnixNano())
	b.UpgradedFrom, b.Billing, b.WasNonStrict = h.GetUpgradedFrom(), h.GetBills(), h.GetWasNonStrict()
	b.Mail = core.RecordMail{Index: h.GetMailIndex(), Until: db.FromUnixNano(h.GetMailUntilUnixNano())}
	b.Former = new(wire.ToFormerAccounts(h.GetFormerAccounts()))
	rebuild, badRebuild := wire.ToRebuild(h.GetRebuild())
	backup, badBackup := wire.ToBackupStatus(h.GetBackup())
	lease, badLease := wire.ToImportLease(h.GetImportLease())
	settings, badSettings := wire.ToSharedSettings(h.GetSharedSettings())
	if err := errors.Join(badRebuild, badBackup, badLease, badSettings); err != nil {
		return err
	}
	if settings.Version > 0 {
		b.Settings = &settings
	}
	b.Rebuild, b.Backup, b.ImportLease = rebuild, backup, lease
	position, _ := slices.BinarySearch(snapshotVersions[:], h.GetVersion())
	b.level = uint32(position) + 1
	return nil
}

// insert adds a record of memdb that comes after all before it.
func (b *loader) insert(kind recordKind, table db.AnyTable, key string, record any) error {
	if err := b.take(kind, key, record); err != nil {
		return err
	}
	return b.txn.Insert(string(table.Untyped()), record)
}

// take counts a record that comes after all before it.
func (b *loader) take(kind recordKind, key string, record any) error {
	if key == "" {
		return errors.New("it has no key")
	}
	if err := b.follows(kind, key); err != nil {
		return err
	}
	b.Checksum.Add(b.hasher.Record(record))
	return nil
}

// follows makes sure that records come by kind, and by key within one, each once.
func (b *loader) follows(kind recordKind, key string) error {
	if b.kind == noRecord {
		return errors.New("the snapshot does not start with a header")
	}
	if kind < b.kind || kind == b.kind && key <= b.key {
		return errors.New("it is out of order")
	}
	b.kind, b.key = kind, key
	return nil
}
