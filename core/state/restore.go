package state

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/readahead"
	"github.com/rowelhq/rowel/core/wire"
)

// Restore replaces the state by a snapshot's. It is all or nothing: after an error the
// store is as it was. The error says at which byte the snapshot is wrong: cut short,
// changed, out of order, or written by a version that this one does not understand.
// Those who wait on an older view's Changed are woken.
//
// Restore reads r to its end and does not close it.
func (s *Store) Restore(r io.Reader) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	next, err := readSnapshot(r, 0)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	s.publish(*next)
	return nil
}

// ReadSnapshot returns the state in a snapshot, without a store. Its errors are Restore's.
func ReadSnapshot(r io.Reader) (*View, error) {
	read, err := readSnapshot(r, 0)
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return newView(*read), nil
}

// errNewerFormat is in the chain if this version is too old for a snapshot.
var errNewerFormat = errors.New("unknown snapshot format")

// readSnapshot returns the state in a snapshot. Unless renew is 0, all its records count as changed at that index.
func readSnapshot(r io.Reader, renew uint64) (*data, error) {
	b := newRestoration()
	b.renew = renew
	return b.read(newSnapshotReader(r))
}

// read takes all records of a snapshot and returns the state.
func (b *restoration) read(r *snapshotReader) (*data, error) {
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
	if b.rules == nil {
		b.rules = newRules()
	}
	if err := b.applyEdits(); err != nil {
		return nil, err
	}
	b.usage = countUsage(b.tables.jobs, b.rules)
	if err := b.countRates(); err != nil {
		return nil, err
	}
	b.txn.Commit()
	return &data{db: b.db, tables: b.tables, head: b.head}, nil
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
	endRecord
)

// restoration builds a state from a snapshot's records.
type restoration struct {
	head
	db     *memdb.MemDB
	txn    *memdb.Txn
	tables tables
	hasher hasher
	codec  *payloadCodec

	kind  recordKind // of the last record
	key   string     // of the last record of that kind
	ended bool
	renew uint64 // the index at which all of it counts as changed; 0: as the snapshot says

	// arrays has the first record's spec of each array in the snapshot, for the others
	// to share: a hundred thousand elements have one.
	arrays map[core.JobID]arraySpec
	terms  *core.Terms // the last that were read, for the next jobs to share

	edits         []core.SpecEdit
	denies        bool              // see cluster.NewDenying
	stateBytesDue map[string]uint64 // by plugin: the size of the entries that are still to come
}

type arraySpec struct {
	message *wire.JobSpec
	spec    *core.JobSpec
}

func newRestoration() *restoration {
	db := newDB()
	return &restoration{
		db: db, txn: db.Txn(true), tables: newTables(), codec: newPayloadCodec(),
		arrays: make(map[core.JobID]arraySpec), stateBytesDue: map[string]uint64{},
	}
}

func (b *restoration) addDecoded(record *decodedRecord) error {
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
	shareSpec(record.job, b.tables.jobs.ids.get)
	return b.putJob(record.job, record.hash)
}

// add takes the next record; before is how many came before it.
func (b *restoration) add(message *wire.SnapshotRecord, before uint64) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Header:
		return b.addHeader(k.Header)
	case *wire.SnapshotRecord_Member:
		member := wire.ToMember(k.Member)
		return b.insert(memberRecord, tableMembers, member.ServerID, &member)
	case *wire.SnapshotRecord_Spec:
		return b.addSpec(k.Spec)
	case *wire.SnapshotRecord_Outage:
		outage, err := wire.ToOutage(k.Outage)
		if err != nil {
			return err
		}
		return b.insert(outageRecord, tableOutages, string(numberKey(outage.Number)), &outage)
	case *wire.SnapshotRecord_Receipt:
		return b.insert(receiptRecord, tableReceipts, string(numberKey(k.Receipt.GetNumber())), wire.ToReceipt(k.Receipt))
	case *wire.SnapshotRecord_ExternalJob:
		job, err := wire.ToExternalJob(k.ExternalJob)
		if err != nil {
			return err
		}
		return b.insert(externalRecord, tableExternal, string(numberKey(uint64(job.ID))), &job)
	case *wire.SnapshotRecord_Edit:
		return b.addEdit(k.Edit)
	case *wire.SnapshotRecord_Bill:
		return b.addBill(k.Bill)
	case *wire.SnapshotRecord_Node:
		node, err := wire.ToNode(k.Node)
		if err != nil {
			return err
		}
		if b.renew > 0 {
			node.ModifyIndex = b.renew
		}
		b.tables.nodes.put(node)
		return b.take(nodeRecord, node.Name, node)
	case *wire.SnapshotRecord_Job:
		return b.addJob(k.Job)
	case *wire.SnapshotRecord_EndedAttempt:
		return b.addAttempt(k.EndedAttempt)
	case *wire.SnapshotRecord_Steps:
		return b.addSteps(k.Steps)
	case *wire.SnapshotRecord_Payload:
		return b.addPayload(k.Payload)
	case *wire.SnapshotRecord_Request:
		return b.addRequest(k.Request)
	case *wire.SnapshotRecord_Token:
		token, err := wire.ToToken(k.Token)
		if err != nil {
			return err
		}
		return b.insert(tokenRecord, tableTokens, token.ID, &token)
	case *wire.SnapshotRecord_Event:
		event, err := wire.ToAuditEvent(k.Event)
		if err != nil {
			return err
		}
		return b.insert(auditRecord, tableAudit, string(auditKey(&event, event.Number)), &event)
	case *wire.SnapshotRecord_Promise:
		promise, err := wire.ToPromise(k.Promise)
		if err != nil {
			return err
		}
		return b.insert(promiseRecord, tablePromises, string(numberKey(uint64(promise.Job))), &promise)
	case *wire.SnapshotRecord_Certificate:
		return b.addCertificate(k.Certificate)
	case *wire.SnapshotRecord_Revocation:
		revocation := wire.ToRevocation(k.Revocation)
		return b.insert(revocationRecord, tableRevocations, string(revocationKey(&revocation)), &revocation)
	case *wire.SnapshotRecord_PendingDrain:
		drain, err := wire.ToOutage(k.PendingDrain)
		if err != nil {
			return err
		}
		return b.insert(drainRecord, tableDrains, drain.Node, (*pendingDrain)(&drain))
	case *wire.SnapshotRecord_Eviction:
		evicted := &eviction{node: k.Eviction.GetNode(), agent: k.Eviction.GetAgent()}
		return b.insert(evictionRecord, tableEvictions, evicted.node, evicted)
	case *wire.SnapshotRecord_End:
		if told := k.End.GetRecords(); told != before {
			return fmt.Errorf("the snapshot declares %d records but has %d", told, before)
		}
		if n := len(b.stateBytesDue); n > 0 {
			return fmt.Errorf("the state of %d plugins lacks entries", n)
		}
		b.ended = true
		return b.follows(endRecord, "")
	}
	return b.addAutomationRecord(message)
}

func (b *restoration) addHeader(h *wire.SnapshotHeader) error {
	if b.kind != noRecord {
		return errors.New("a second header")
	}
	if v := h.GetVersion(); v < 1 || v > snapshotVersion {
		return fmt.Errorf("%w %d: this version reads up to %d", errNewerFormat, v, snapshotVersion)
	}
	if h.GetNextJob() == 0 {
		return errors.New("the next job has no ID")
	}
	b.kind = headerRecord
	b.fastHash = h.GetVersion() >= snapshotVersions[feature.FastHash-1]
	b.codec.hasher.fast = b.fastHash
	b.index, b.edition, b.revoked = h.GetIndex(), new(Edition), new(Edition)
	b.at = fromUnixNano(h.GetTimeUnixNano())
	b.nextJob, b.skipped = core.JobID(h.GetNextJob()), new(wire.ToIDRanges(h.GetSkipped()))
	b.seeded = h.GetPluginsSeeded()
	b.restored, b.restores, b.savedAt = h.GetRestoredIndex(), h.GetRestores(), fromUnixNano(h.GetSavedUnixNano())
	return nil
}

func (b *restoration) addPayload(m *wire.StoredPayload) error {
	payload := &storedPayload{
		job: core.JobID(m.GetJob()), unfinished: m.GetUnfinished(), retired: m.GetRetiredUnixNano(),
	}
	if err := b.codec.read(payload, m, b.tables.jobs); err != nil {
		return fmt.Errorf("payload %d: %w", payload.job, err)
	}
	if (payload.unfinished == 0) != (payload.retired != 0) {
		return fmt.Errorf("payload %d is needed by no job, or is both needed and retired", payload.job)
	}
	b.listPayload(b.tables, payload)
	b.tables.payloads.set(payload.job, payload)
	return b.take(payloadRecord, string(numberKey(uint64(payload.job))), payload)
}

func (b *restoration) addRequest(m *wire.StoredRequest) error {
	request := &storedRequest{key: m.GetKey(), count: uint32(len(m.GetJobs())), at: m.GetTimeUnixNano()}
	for i, id := range m.GetJobs() {
		if i == 0 {
			request.first = core.JobID(id)
		}
		if core.JobID(id) != request.first+core.JobID(i) {
			return fmt.Errorf("request %.80q has job IDs that are not consecutive", request.key)
		}
	}
	if request.count == 0 {
		return fmt.Errorf("request %.80q has no job", request.key)
	}
	b.tables.requests.put(request)
	return b.take(requestRecord, request.key, request)
}

// insert adds a record of memdb that comes after all before it.
func (b *restoration) insert(kind recordKind, table anyTable, key string, record any) error {
	if err := b.take(kind, key, record); err != nil {
		return err
	}
	return b.txn.Insert(string(table.Untyped()), record)
}

// take counts a record that comes after all before it.
func (b *restoration) take(kind recordKind, key string, record any) error {
	if key == "" {
		return errors.New("it has no key")
	}
	if err := b.follows(kind, key); err != nil {
		return err
	}
	b.tally.add(b.hasher.record(record))
	return nil
}

// follows makes sure that records come by kind, and by key within one, each once.
func (b *restoration) follows(kind recordKind, key string) error {
	if b.kind == noRecord {
		return errors.New("the snapshot does not start with a header")
	}
	if kind < b.kind || kind == b.kind && key <= b.key {
		return errors.New("it is out of order")
	}
	b.kind, b.key = kind, key
	return nil
}
