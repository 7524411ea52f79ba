package db

import (
	"fmt"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

// The tables of memdb. Jobs, nodes and other numerous records are in B-trees instead.
const (
	Members      table[*core.Member]      = "members"
	Specs        table[*StoredSpec]       = "spec"  // at most one
	Edits        table[*StoredEdit]       = "edits" // of the specification
	Plugins      table[*core.Plugin]      = "plugins"
	Slots        table[*core.PluginSlot]  = "slots"
	PluginEvents table[*core.PluginEvent] = "events" // the history of plugins
	Uploads      table[*StoredUpload]     = "uploads"
	Pieces       table[*StoredPiece]      = "pieces" // of modules and uploads
	Tokens       table[*core.Token]       = "tokens"
	AuditEvents  table[*core.AuditEvent]  = "audit"
	Outages      table[*core.Outage]      = "outages"

	Receipts     table[*core.Receipt]     = "receipts"
	ExternalJobs table[*core.ExternalJob] = "external" // jobs of another batch system

	JobTables table[*core.JobTable] = "job_tables"

	Promises table[*core.Promise] = "promises" // to jobs that wait

	Feeds        table[*core.Feed]      = "feeds"
	PluginStates table[*core.StateInfo] = "states"  // of plugins
	StateEntries table[*StoredEntry]    = "entries" // of those states

	Certificates  table[*core.AgentCertificate] = "certificates" // of agents
	Revocations   table[*core.Revocation]       = "revocations"
	Evictions     table[*Eviction]              = "evictions"
	PendingDrains table[*PendingDrain]          = "drains" // of nodes that have not registered

	Cursors      table[*core.EventCursor] = "cursors" // of automations
	EventBatches table[*core.EventBatch]  = "batches" // of their events
	Calls        table[*core.CommandCall] = "calls"
	Allowances   table[*core.Allowance]   = "allowances"
	EndedCalls   table[*core.CommandCall] = "ended_calls"
)

// The indexes. Every table has indexID.
const (
	indexID     = "id"
	IndexKey    = "key"
	IndexName   = "name"
	IndexSerial = "serial"
)

func schema() *memdb.DBSchema {
	all := &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{}}
	for _, t := range []*memdb.TableSchema{
		describe(Members, func(m *core.Member) []byte { return []byte(m.ServerID) }),
		describe(Cursors, func(c *core.EventCursor) []byte { return []byte(c.Slot) }),
		describe(EventBatches, func(b *core.EventBatch) []byte { return NumberKey(b.End()) }),
		describe(Calls, func(c *core.CommandCall) []byte { return []byte(c.ID) }),
		describe(EndedCalls, func(c *core.CommandCall) []byte { return []byte(c.ID) }),
		describe(Allowances, AllowanceKey),
		describe(Specs, func(*StoredSpec) []byte { return []byte(SpecKey) }),
		describe(Edits, func(e *StoredEdit) []byte { return EditKey(e.BlockKey) }),
		describe(Plugins, func(p *core.Plugin) []byte { return PluginKey(p.Ref()) }),
		describe(Slots, func(s *core.PluginSlot) []byte { return SlotKey(s.Kind, s.Name) }),
		describe(PluginEvents, func(e *core.PluginEvent) []byte { return NumberKey(e.Number) }),
		describe(Uploads, func(u *StoredUpload) []byte { return []byte(u.Name) }),
		describe(Pieces, func(p *StoredPiece) []byte { return PieceKey(p.Owner, p.Offset) }),
		describe(Tokens, func(t *core.Token) []byte { return []byte(t.ID) }),
		describe(Certificates, func(c *core.AgentCertificate) []byte { return []byte(c.Name) }),
		revocationTable(),
		describe(Evictions, func(e *Eviction) []byte { return []byte(e.Node) }),
		describe(PendingDrains, func(d *PendingDrain) []byte { return []byte(d.Node) }),
		describe(Outages, func(o *core.Outage) []byte { return NumberKey(o.Number) }),
		describe(AuditEvents, func(a *core.AuditEvent) []byte { return AuditKey(a, a.Number) }),
		describe(Receipts, func(r *core.Receipt) []byte { return NumberKey(r.Number) },
			unique(IndexKey, func(r *core.Receipt) []byte { return []byte(r.Key) })),
		describe(ExternalJobs, func(x *core.ExternalJob) []byte { return NumberKey(uint64(x.ID)) },
			unique(IndexName, externalNameKey)),
		describe(JobTables, func(t *core.JobTable) []byte { return EntryKey(t.User, t.Automation) }),
		describe(Promises, func(p *core.Promise) []byte { return NumberKey(uint64(p.Job)) }),
		describe(Feeds, func(f *core.Feed) []byte { return OwnerKey(f.Name) }),
		describe(PluginStates, func(s *core.StateInfo) []byte { return OwnerKey(s.Plugin) }),
		describe(StateEntries, func(e *StoredEntry) []byte { return EntryKey(e.Plugin, e.Key) }),
	} {
		all.Tables[t.Name] = t
	}
	return all
}

func describe[T any](name table[*T], key func(*T) []byte, further ...*memdb.IndexSchema) *memdb.TableSchema {
	t := &memdb.TableSchema{Name: string(name), Indexes: map[string]*memdb.IndexSchema{indexID: unique(indexID, key)}}
	for _, index := range further {
		t.Indexes[index.Name] = index
	}
	return t
}

// unique describes an index with at most one key for a record; nil leaves it out.
func unique[T any](name string, key func(*T) []byte) *memdb.IndexSchema {
	return &memdb.IndexSchema{Name: name, Unique: true, AllowMissing: true, Indexer: keyIndexer[T](key)}
}

// keyIndexer tells memdb a record's key. Lookups give the key, or its beginning, whole.
type keyIndexer[T any] func(*T) []byte

func (k keyIndexer[T]) FromObject(record any) (bool, []byte, error) {
	key := k(record.(*T))
	return key != nil, key, nil
}

func (keyIndexer[T]) FromArgs(args ...any) ([]byte, error)       { return keyArgument(args) }
func (keyIndexer[T]) PrefixFromArgs(args ...any) ([]byte, error) { return keyArgument(args) }

func keyArgument(args []any) ([]byte, error) {
	if len(args) == 1 {
		if key, ok := args[0].([]byte); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("an index is looked up by one key of bytes, not %v", args)
}

// NewDB returns an empty database. It is a memdb snapshot, which differs from the
// original in one thing: it does not track watches for each record. Views have one
// channel instead, and writes cost a third less.
func NewDB() *memdb.MemDB {
	db, err := memdb.NewMemDB(schema())
	if err != nil {
		panic(fmt.Sprintf("the schema of the state is wrong: %v", err))
	}
	return db.Snapshot()
}

func revocationTable() *memdb.TableSchema {
	by := func(name string, field func(*core.Revocation) string) *memdb.IndexSchema {
		return unique(name, func(r *core.Revocation) []byte {
			if field(r) == "" {
				return nil
			}
			return append([]byte(field(r)+"\x00"), RevocationKey(r)...)
		})
	}
	return describe(Revocations, RevocationKey,
		by(IndexSerial, func(r *core.Revocation) string { return r.Serial }),
		by(IndexKey, func(r *core.Revocation) string { return r.Key }))
}
