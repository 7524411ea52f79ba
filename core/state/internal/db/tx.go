package db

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

// Tx is the change that one log entry makes. Records are copied when they are first
// edited, edited in place from then on, and written to the database once, by Flush:
// a thousand starts on one node write it one time.
//
// A command checks all that can be refused before its first edit: there is no undo.
type Tx struct {
	Head
	database *memdb.MemDB // the next view's
	Txn      *memdb.Txn   // open on database until Seal
	Tables   Tables       // the next view's
	Hasher   *Hasher      // the store's
	Codec    *PayloadCodec
	Level    uint32         // feature level of the cluster
	Steps    *atomic.Uint64 // the store's; nil outside Store.Apply

	Budget int // see work.go
	spent  int
	agenda agenda

	Counter Counter // of the usage, until commit
	Classes cluster.Classes

	jobs        staged[core.JobID, core.Job]
	nodes       staged[string, core.Node]
	payloads    staged[core.JobID, StoredPayload]
	StagedBills staged[cluster.Payer, Bill]
	ownTables   map[*core.JobTable]bool // see EditJobTable

	ToReview       []core.JobID // new records that depend on others
	StartedOrEnded []core.JobID // records that started or ended

	Events    []core.AutomationEvent // for automations, until commit
	CallCount uint32                 // counts the commands that it has queued

	unhashed map[core.JobID]*core.Job // written, and not yet in the sum: see Rehash

	Broken error // the first invariant found broken; the entry is then given up

	EventObserver EventObserver
	NodeObserver  NodeObserver
}

// EventObserver derives events from the records that Flush writes, while it reports that an automation is active.
type EventObserver interface {
	Automated() bool
	NoteJob(old, job *core.Job)
	NoteNode(old, node *core.Node)
}

// NodeObserver sees each node just before Flush writes it, and just after.
type NodeObserver interface {
	StartDueReboot(node *core.Node)
	RecordOutage(old, node *core.Node)
}

// staged holds the copies that an entry has made of one table's records.
type staged[K comparable, R any] struct {
	Records map[K]*R
	order   []K // of the first edit, so that flush does not depend on the map
}

func (s *staged[K, R]) Put(key K, record *R) *R {
	if s.Records == nil {
		s.Records = make(map[K]*R)
	}
	s.Records[key] = record
	s.order = append(s.order, key)
	return record
}

func (s *staged[K, R]) clear() {
	clear(s.Records)
	s.order = s.order[:0]
}

// Begin returns the transaction of an entry on a copy of base. The caller sets its level and its observers.
func Begin(base *State, index uint64, at time.Time, h *Hasher, codec *PayloadCodec) *Tx {
	e := &Tx{
		Head: base.Head, database: base.DB.Snapshot(), Tables: base.Tables.copied(), Hasher: h, Codec: codec,
		Counter: Counter{base.InUse.copied()},
	}
	h.encoder = Encoder{} // what has become of a specification in memory is to show
	return e.open(index, at)
}

// BeginInPlace is Begin for the next index without a copy, so base is no longer valid.
func BeginInPlace(base *State, at time.Time, h *Hasher, codec *PayloadCodec) *Tx {
	e := &Tx{Head: base.Head, database: base.DB, Tables: base.Tables, Hasher: h, Codec: codec, Counter: Counter{base.InUse}, Level: base.Level}
	return e.open(base.Index+1, at)
}

// open opens the entry's transaction and sets its index and time.
func (tx *Tx) open(index uint64, at time.Time) *Tx {
	tx.Txn = tx.database.Txn(true)
	tx.Txn.TrackChanges()
	tx.Index, tx.Budget = index, DefaultBudget
	if at = FromUnixNano(UnixNano(at)); at.After(tx.At) {
		tx.At = at
	}
	return tx
}

// Seal completes the digest and returns the next state. Nothing may be staged.
func (tx *Tx) Seal() State {
	changes := tx.Txn.Changes()
	if slices.ContainsFunc(changes, func(c memdb.Change) bool { return c.Table == string(Slots) }) {
		tx.SlotsEdition = new(Edition)
	}
	isTopologySource := func(c memdb.Change) bool { return c.Table == string(Slots) || c.Table == string(Feeds) }
	if tx.Topology == nil || tx.Topology.rules != tx.Rules || slices.ContainsFunc(changes, isTopologySource) {
		tx.Topology = NewMemo(tx.Rules)
	}
	for _, c := range changes {
		tx.Rehash(c.Before, c.After)
		if c.Table == string(Revocations) {
			tx.Revoked = new(Edition)
		}
	}
	if len(tx.unhashed) > 0 {
		for _, id := range slices.Sorted(maps.Keys(tx.unhashed)) {
			tx.Checksum.Add(tx.Hasher.Record(tx.unhashed[id]))
		}
	}
	tx.Txn.Commit()
	tx.InUse = tx.Counter.Tree
	return State{DB: tx.database, Tables: tx.Tables, Head: tx.Head, Level: tx.Level}
}

// Flush writes what is staged, so that indexes tell the truth. It must be called before
// any lookup by an index other than the key of a table.
func (tx *Tx) Flush() {
	automated := len(tx.jobs.order)+len(tx.nodes.order) > 0 && tx.EventObserver.Automated()
	for _, id := range tx.jobs.order {
		job := tx.jobs.Records[id]
		AddCount(&tx.Counts, job)
		old := tx.Tables.Jobs.Put(job)
		if tx.Rehash(OrNil(old), job); automated {
			tx.EventObserver.NoteJob(old, job)
		}
	}
	tx.jobs.clear()
	for _, name := range tx.nodes.order {
		node := tx.nodes.Records[name]
		tx.NodeObserver.StartDueReboot(node)
		old := tx.Tables.Nodes.Put(node)
		tx.NodeObserver.RecordOutage(old, node)
		if mayHaveMoved(old, node) {
			tx.Topology = nil
		}
		if tx.Rehash(OrNil(old), node); automated {
			tx.EventObserver.NoteNode(old, node)
		}
	}
	tx.nodes.clear()
	for _, id := range tx.payloads.order {
		tx.storePayload(tx.payloads.Records[id])
	}
	tx.payloads.clear()
	for _, payer := range tx.StagedBills.order {
		b := tx.StagedBills.Records[payer]
		tx.Rehash(OrNil(tx.Tables.Bills.Set(payer, b)), b)
	}
	tx.StagedBills.clear()
}

// mayHaveMoved reports whether a write can change a node's place in a topology. Only a registration changes its labels.
func mayHaveMoved(old, node *core.Node) bool {
	if old == nil || old.Notes.Topology != node.Notes.Topology {
		return true
	}
	return !old.RegisteredAt.Equal(node.RegisteredAt) && !maps.Equal(old.Labels, node.Labels)
}

// Step counts work for Store.Progress.
func (tx *Tx) Step() {
	if tx.Steps != nil {
		tx.Steps.Add(1)
	}
}

// Job returns the record to read, or nil.
func (tx *Tx) Job(id core.JobID) *core.Job {
	tx.Step()
	if job, ok := tx.jobs.Records[id]; ok {
		return job
	}
	return tx.Tables.Jobs.ByID.Get(id)
}

// EditJob returns the entry's own copy of an existing record.
func (tx *Tx) EditJob(id core.JobID) *core.Job {
	if job, ok := tx.jobs.Records[id]; ok {
		return job
	}
	job := *tx.Tables.Jobs.ByID.Get(id)
	tx.spendOn(&job)
	removeCount(&tx.Counts, &job)
	job.ModifyIndex = tx.Index
	return tx.jobs.Put(id, &job)
}

// AddJob gives a new record the next ID and stages it.
func (tx *Tx) AddJob(job core.Job) *core.Job {
	tx.spendOn(&job)
	job.ID = tx.NextJob
	job.ModifyIndex = tx.Index
	tx.NextJob++
	return tx.jobs.Put(job.ID, &job)
}

// Node returns the node to read, or nil.
func (tx *Tx) Node(name string) *core.Node {
	if node, ok := tx.nodes.Records[name]; ok {
		return node
	}
	return tx.Tables.Nodes.ByName.Get(name)
}

// EditNode returns the entry's own copy of a node, a new one if there is none.
func (tx *Tx) EditNode(name string) *core.Node {
	if node, ok := tx.nodes.Records[name]; ok {
		return node
	}
	node := core.Node{Name: name}
	if known := tx.Node(name); known != nil {
		node = *known
	}
	node.ModifyIndex = tx.Index
	return tx.nodes.Put(name, &node)
}

// ForgetJob drops the record of a job that is over.
func (tx *Tx) ForgetJob(job *core.Job) {
	tx.spendOn(job)
	removeCount(&tx.Counts, job)
	tx.Tables.Jobs.remove(job)
	tx.Rehash(job, nil)
	tx.forgetPayload(job)
}

// Fail records that the state contradicts itself.
func (tx *Tx) Fail(format string, args ...any) {
	if tx.Broken == nil {
		tx.Broken = fmt.Errorf("broken invariant: "+format, args...)
	}
}

// SetLevel sets the cluster's feature level, before the first command.
func (tx *Tx) SetLevel(level uint32) {
	tx.Level, tx.Classes.RoundUp = level, level < feature.Shares
}

// Has reports whether the cluster has a feature of package feature.
func (tx *Tx) Has(feature uint32) bool { return tx.Level >= feature }

// CurrentNodes yields every node with the entry's edits, the edited ones last.
func (tx *Tx) CurrentNodes(yield func(*core.Node) bool) {
	for node := range Records(tx.Tables.Nodes.ByName) {
		if _, edited := tx.nodes.Records[node.Name]; !edited && !yield(node) {
			return
		}
	}
	for _, name := range tx.nodes.order {
		if !yield(tx.nodes.Records[name]) {
			return
		}
	}
}

// AllNodes flushes, and returns the nodes by name.
func (tx *Tx) AllNodes() []*core.Node {
	tx.Flush()
	return slices.Collect(Records(tx.Tables.Nodes.ByName))
}
