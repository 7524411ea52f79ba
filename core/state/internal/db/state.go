// Package db holds the state's records, their indexes and their digest, and the transaction in which one log entry
// changes them. The rules of commands are in the packages above it.
package db

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// State is the state as of one index. It never changes.
type State struct {
	Head
	DB     *memdb.MemDB
	Tables Tables
	Level  uint32 // the cluster's feature level; 0 in a snapshot that no store has

	SavedLevel uint32 // of a state that was read from a snapshot: the level that has its format
}

// EmptyState returns the state at index 0, at the newest feature level.
func EmptyState() State {
	tables, rules := NewTables(), NewRules()
	return State{
		Level: wire.FeatureLevel, DB: NewDB(), Tables: tables,
		Head: Head{NextJob: 1, Rules: rules, InUse: CountUsage(nil, tables.Jobs, rules), FastHash: true},
	}
}

// Read returns a transaction for one lookup: memdb promises nothing about sharing one.
func (v *State) Read() *memdb.Txn { return v.DB.Txn(false) }

// Head is the part of the state that is not in tables.
type Head struct {
	Index    uint64    // of the last entry applied
	At       time.Time // of that entry, in UTC; never goes back
	NextJob  core.JobID
	Skipped  *[]core.IDRange // see SkippedIDs; replaced, never modified. A pointer keeps View comparable
	Counts   Counts
	Seeded   bool // the plugins of the configuration were installed
	Checksum Checksum

	FastHash     bool   // see feature.FastHash
	RetiredBytes int    // of tables.retired
	QueuedBytes  uint64 // of the other payloads

	SlotsEdition *Edition // of the plugins' slots; no part of what replicas agree on
	Revoked      *Edition // of the revocation list; not replicated
	Removals     *Edition // of the last node removal; not replicated
	Topology     *Memo    // of the records that a topology can come from; not replicated

	Rules   *cluster.Rules      // of the specification
	Billing bool                // what jobs use is billed, as the specification's record says
	InUse   Tree[string, Usage] // by UsageKey

	Restored uint64 // index of the entry that last replaced the state by a saved one; 0: none
	Restores uint32 // how often that was

	SavedAt time.Time // of the snapshot that was restored last; set from feature.RestoredResults

	Rebuild     core.Rebuild
	Backup      core.BackupStatus
	ImportLease core.ImportLease
	Settings    *core.SharedSettings // nil: none were published; replaced, never modified

	Mail core.RecordMail // the last one

	Former *[]core.FormerAccount // see FormerAccounts; replaced, never modified

	UpgradedFrom uint32 // the level before it reached feature.UpgradedFrom; 0: the cluster was founded later

	WasNonStrict bool // when it reached feature.OneBehaviour; see state.View.WasNonStrict
}

// SharedSettings returns the zero value if none were published.
func (h *Head) SharedSettings() core.SharedSettings {
	if h.Settings == nil {
		return core.SharedSettings{}
	}
	return *h.Settings
}

// UnixNano returns t for the log and for keys: the zero time is 0.
func UnixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// FromUnixNano is the inverse of UnixNano.
func FromUnixNano(nanoseconds int64) time.Time {
	if nanoseconds == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds).UTC()
}

// Edition stands for a part of the state that changes seldom: two views with the same one have
// that part in common.
type Edition struct{ _ byte } // a size, because all values without one may have the same address

// Memo is an Edition that also keeps a value which readers derive from its part of the state.
type Memo struct {
	rules *cluster.Rules // for which it was made
	once  sync.Once
	value any
}

// NewMemo returns an empty memo for a state with these rules.
func NewMemo(rules *cluster.Rules) *Memo { return &Memo{rules: rules} }

// Get returns the value. The first caller derives it.
func (m *Memo) Get(derive func() any) any {
	m.once.Do(func() { m.value = derive() })
	return m.value
}

// NewRules returns the rules of a cluster that has no specification yet.
func NewRules() *cluster.Rules {
	var spec core.ClusterSpec
	spec.Normalize()
	return cluster.New(&spec)
}

// FormerAccounts returns the deleted accounts, the oldest first.
func (h *Head) FormerAccounts() []core.FormerAccount {
	if h.Former == nil {
		return nil
	}
	return *h.Former
}

// SkippedIDs returns the IDs that first_job_id has left to another batch system.
func (h *Head) SkippedIDs() []core.IDRange {
	if h.Skipped == nil {
		return nil
	}
	return *h.Skipped
}

// IsSkipped reports whether an ID is one of SkippedIDs.
func (h *Head) IsSkipped(id core.JobID) bool {
	return slices.ContainsFunc(h.SkippedIDs(), func(r core.IDRange) bool { return r.Contains(id) })
}

// Tables are those that hold a record or more for each job or node. What there is little of is in
// memdb's.
type Tables struct {
	Jobs     jobTable
	Nodes    nodeTable
	Attempts attemptTable
	Payloads Tree[core.JobID, StoredPayload]
	Retired  Tree[Pair, StoredPayload] // the payloads of finished jobs, oldest first
	Requests requestTable
	Bills    Tree[cluster.Payer, Bill]
	Steps    Tree[uint64, stepBatch]
	Tasks    taskTable // the backlog
}

// NewTables returns empty tables.
func NewTables() Tables {
	return Tables{
		Jobs: newJobTable(), Attempts: newAttemptTable(), Payloads: newPayloadTable(), Requests: newRequestTable(),
		Bills: newBillTable(), Steps: newStepTable(), Retired: newTree[Pair, StoredPayload](Pair.less), Nodes: newNodeTable(),
		Tasks: newTaskTable(),
	}
}

// copied returns the same tables to change, while readers go on with these.
func (t Tables) copied() Tables {
	return Tables{
		Jobs: t.Jobs.copied(), Attempts: t.Attempts.copied(), Payloads: t.Payloads.copied(), Requests: t.Requests.copied(),
		Bills: t.Bills.copied(), Steps: t.Steps.copied(), Retired: t.Retired.copied(), Nodes: t.Nodes.copied(),
		Tasks: t.Tasks.copied(),
	}
}

// OrNil returns a record that may be nil as what wrote takes.
func OrNil[R any](r *R) any {
	if r == nil {
		return nil
	}
	return r
}

// Everything yields all records of the state in the order of a snapshot.
func (v *State) Everything() iter.Seq[any] {
	return func(yield func(any) bool) {
		_ = v.stored(yield, Members, Specs, Edits) &&
			yieldAll(yield, Records(v.Tables.Bills)) &&
			yieldAll(yield, Records(v.Tables.Nodes.ByName)) &&
			yieldAll(yield, Records(v.Tables.Jobs.ByID)) &&
			yieldAll(yield, Records(v.Tables.Attempts)) &&
			yieldAll(yield, Records(v.Tables.Payloads)) &&
			yieldAll(yield, Records(v.Tables.Requests.Keys)) &&
			v.stored(yield, Plugins, Slots, PluginEvents, Uploads, Pieces, Tokens, AuditEvents, Promises) &&
			v.stored(yield, Feeds, PluginStates, StateEntries) &&
			yieldAll(yield, Records(v.Tables.Steps)) &&
			v.stored(yield, Certificates, Revocations, Evictions) &&
			v.stored(yield, Cursors, EventBatches, Calls, Allowances, Outages, Receipts, EndedCalls) &&
			v.stored(yield, ExternalJobs, PendingDrains, JobTables) &&
			yieldAll(yield, Records(v.Tables.Tasks.ByID))
	}
}

// stored yields what is in memdb's tables, and returns whether to go on.
func (v *State) stored(yield func(any) bool, tables ...AnyTable) bool {
	for _, table := range tables {
		if !yieldAll(yield, table.Untyped().All(v.Read(), nil)) {
			return false
		}
	}
	return true
}

func yieldAll[R any](yield func(any) bool, records iter.Seq[R]) bool {
	for record := range records {
		if !yield(record) {
			return false
		}
	}
	return true
}
