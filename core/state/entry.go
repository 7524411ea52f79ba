package state

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// entry is the change that one log entry makes. Records are copied when they are first
// edited, edited in place from then on, and written to the database once, by flush:
// a thousand starts on one node write it one time.
//
// Whoever edits has checked first that nothing will be refused: there is no undo.
type entry struct {
	nodesInUse cluster.NodesInUse // only while a plan is applied; nil until needed
	runSeconds cluster.RunSeconds // likewise
	holdings   cluster.Holdings   // likewise

	head
	db     *memdb.MemDB // the next view's
	txn    *memdb.Txn   // open on db until commit
	tables tables       // the next view's
	hasher *hasher      // the store's
	codec  *payloadCodec
	level  uint32         // feature level of the cluster
	steps  *atomic.Uint64 // the store's; nil outside Store.Apply

	account account // of the usage, until commit
	classes cluster.Classes

	jobs     staged[core.JobID, core.Job]
	nodes    staged[string, core.Node]
	payloads staged[core.JobID, storedPayload]
	bills    staged[cluster.Payer, bill]

	dependent []core.JobID        // new records that depend on others
	happened  []core.JobID        // records that started or ended
	unsettled []core.JobID        // components whose state has changed
	failures  map[core.JobID]bool // by array: see anyFailed

	events []core.AutomationEvent // for automations, until commit
	calls  uint32                 // counts the commands that it has queued

	unhashed map[core.JobID]*core.Job // written, and not yet in the sum: see wrote

	broken error // the first invariant found broken; the entry is then given up
}

// staged holds the copies that an entry has made of one table's records.
type staged[K comparable, R any] struct {
	records map[K]*R
	order   []K // of the first edit, so that flush does not depend on the map
}

func (s *staged[K, R]) put(key K, record *R) *R {
	if s.records == nil {
		s.records = make(map[K]*R)
	}
	s.records[key] = record
	s.order = append(s.order, key)
	return record
}

func (s *staged[K, R]) clear() {
	clear(s.records)
	s.order = s.order[:0]
}

func newEntry(base *data, index uint64, at time.Time, h *hasher, codec *payloadCodec) *entry {
	e := &entry{
		head: base.head, db: base.db.Snapshot(), tables: base.tables.copied(), hasher: h, codec: codec,
		account: account{base.usage.copied()},
	}
	h.scribe = scribe{} // what has become of a specification in memory is to show
	return e.begin(index, at)
}

// inPlace is newEntry for the next index without a copy, so base is no longer valid.
func inPlace(base *data, at time.Time, h *hasher, codec *payloadCodec) *entry {
	e := &entry{head: base.head, db: base.db, tables: base.tables, hasher: h, codec: codec, account: account{base.usage}, level: base.level}
	return e.begin(base.index+1, at)
}

// begin opens the entry's transaction and sets its index and time.
func (e *entry) begin(index uint64, at time.Time) *entry {
	e.txn = e.db.Txn(true)
	e.txn.TrackChanges()
	e.index = index
	if at = fromUnixNano(unixNano(at)); at.After(e.at) {
		e.at = at
	}
	return e
}

// commit writes what is staged and returns the state after the entry.
func (e *entry) commit() data {
	e.settleComponents()
	e.flush()
	e.resumeSuspended()
	e.settleDependencies()
	for e.hasUnsettled() { // a dependency may have ended a component
		e.settleComponents()
		e.flush()
		e.settleDependencies()
	}
	e.trimRetired()
	e.storeEvents()
	return e.seal()
}

// seal completes the digest and returns the next state. Nothing may be staged.
func (e *entry) seal() data {
	changes := e.txn.Changes()
	if slices.ContainsFunc(changes, func(c memdb.Change) bool { return c.Table == string(tableSlots) }) {
		e.edition = new(Edition)
	}
	for _, c := range changes {
		e.wrote(c.Before, c.After)
		if c.Table == string(tableRevocations) {
			e.revoked = new(Edition)
		}
	}
	if len(e.unhashed) > 0 {
		for _, id := range slices.Sorted(maps.Keys(e.unhashed)) {
			e.tally.add(e.hasher.record(e.unhashed[id]))
		}
	}
	e.txn.Commit()
	e.usage = e.account.index
	return data{db: e.db, tables: e.tables, head: e.head, level: e.level}
}

// flush writes what is staged, so that indexes tell the truth. It must be called before
// any lookup by an index other than the key of a table.
func (e *entry) flush() {
	automated := len(e.jobs.order)+len(e.nodes.order) > 0 && e.automated()
	for _, id := range e.jobs.order {
		job := e.jobs.records[id]
		addCount(&e.counts, job)
		old := e.tables.jobs.put(job)
		if e.wrote(record(old), job); automated {
			e.noteJob(old, job)
		}
	}
	e.jobs.clear()
	for _, name := range e.nodes.order {
		node := e.nodes.records[name]
		e.startDueReboot(node)
		old := e.tables.nodes.put(node)
		e.recordOutage(old, node)
		if e.wrote(record(old), node); automated {
			e.noteNode(old, node)
		}
	}
	e.nodes.clear()
	for _, id := range e.payloads.order {
		e.storePayload(e.payloads.records[id])
	}
	e.payloads.clear()
	for _, payer := range e.bills.order {
		b := e.bills.records[payer]
		e.wrote(record(e.tables.bills.set(payer, b)), b)
	}
	e.bills.clear()
}

// step counts work for Store.Progress.
func (e *entry) step() {
	if e.steps != nil {
		e.steps.Add(1)
	}
}

// job returns the record to read, or nil.
func (e *entry) job(id core.JobID) *core.Job {
	e.step()
	if job, ok := e.jobs.records[id]; ok {
		return job
	}
	return e.tables.jobs.ids.get(id)
}

// editJob returns the entry's own copy of an existing record.
func (e *entry) editJob(id core.JobID) *core.Job {
	if job, ok := e.jobs.records[id]; ok {
		return job
	}
	job := *e.tables.jobs.ids.get(id)
	removeCount(&e.counts, &job)
	job.ModifyIndex = e.index
	return e.jobs.put(id, &job)
}

// addJob gives a new record the next ID and stages it.
func (e *entry) addJob(job core.Job) *core.Job {
	job.ID = e.nextJob
	job.ModifyIndex = e.index
	e.nextJob++
	return e.jobs.put(job.ID, &job)
}

// node returns the node to read, or nil.
func (e *entry) node(name string) *core.Node {
	if node, ok := e.nodes.records[name]; ok {
		return node
	}
	return e.tables.nodes.names.get(name)
}

// editNode returns the entry's own copy of a node, a new one if there is none.
func (e *entry) editNode(name string) *core.Node {
	if node, ok := e.nodes.records[name]; ok {
		return node
	}
	node := core.Node{Name: name}
	if known := e.node(name); known != nil {
		node = *known
	}
	node.ModifyIndex = e.index
	return e.nodes.put(name, &node)
}

// forgetJob drops the record of a job that is over.
func (e *entry) forgetJob(job *core.Job) {
	removeCount(&e.counts, job)
	e.tables.jobs.remove(job)
	e.wrote(job, nil)
	e.forgetPayload(job)
}

// wrote takes into the sum that a record of a table has another in its place; nil is none. Neither changes any more, so
// that one which the entry replaces again takes out what it has added.
//
// The record of an array with many ranges is slow to hash, and is written again for each element that a command names.
// So only its last version is hashed, by commit.
func (e *entry) wrote(before, after any) {
	const manyRanges = 16
	e.step()
	if e.hasher.off {
		return
	}
	if job, ok := before.(*core.Job); ok && e.unhashed[job.ID] != nil {
		delete(e.unhashed, job.ID)
	} else if before != nil {
		e.tally.remove(e.hasher.record(before))
	}
	if job, ok := after.(*core.Job); ok && len(job.ArrayPending.Ranges()) > manyRanges {
		if e.unhashed == nil {
			e.unhashed = map[core.JobID]*core.Job{}
		}
		e.unhashed[job.ID] = job
	} else if after != nil {
		e.tally.add(e.hasher.record(after))
	}
}

// breaks records that the state contradicts itself.
func (e *entry) breaks(format string, args ...any) {
	if e.broken == nil {
		e.broken = fmt.Errorf("broken invariant: "+format, args...)
	}
}

// setLevel sets the cluster's feature level, before the first command.
func (e *entry) setLevel(level uint32) {
	e.level, e.classes.RoundUp = level, level < feature.Shares
}

// has reports whether the cluster has a feature of package feature.
func (e *entry) has(feature uint32) bool { return e.level >= feature }
