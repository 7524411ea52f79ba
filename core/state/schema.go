package state

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

// The tables of memdb and their index. What there is much of has tables of its own.
const (
	tableMembers = "members"
	tableSpec    = "spec"  // at most one
	tableEdits   = "edits" // of the specification
	tablePlugins = "plugins"
	tableSlots   = "slots"
	tableEvents  = "events" // the history of plugins
	tableUploads = "uploads"
	tablePieces  = "pieces" // of modules and uploads
	tableTokens  = "tokens"
	tableAudit   = "audit"
	tableOutages = "outages"

	tableReceipts = "receipts"
	tableExternal = "external" // jobs of another batch system

	tablePromises = "promises" // to jobs that wait

	tableFeeds   = "feeds"
	tableStates  = "states"  // of plugins
	tableEntries = "entries" // of those states

	tableCertificates = "certificates" // of agents
	tableRevocations  = "revocations"
	tableEvictions    = "evictions"
	tableDrains       = "drains" // of nodes that have not registered

	tableCursors    = "cursors" // of automations
	tableBatches    = "batches" // of their events
	tableCalls      = "calls"
	tableAllowances = "allowances"
	tableEndedCalls = "ended_calls"

	indexID = "id"
)

func schema() *memdb.DBSchema {
	return &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{
		tableMembers: table(tableMembers,
			unique(indexID, func(m *core.Member) []byte { return []byte(m.ServerID) })),
		tableCursors: table(tableCursors,
			unique(indexID, func(c *core.EventCursor) []byte { return []byte(c.Slot) })),
		tableBatches: table(tableBatches,
			unique(indexID, func(b *core.EventBatch) []byte { return numberKey(b.End()) })),
		tableCalls: table(tableCalls,
			unique(indexID, func(c *core.CommandCall) []byte { return []byte(c.ID) })),
		tableEndedCalls: table(tableEndedCalls,
			unique(indexID, func(c *core.CommandCall) []byte { return []byte(c.ID) })),
		tableAllowances: table(tableAllowances, unique(indexID, allowanceKey)),
		tableSpec: table(tableSpec,
			unique(indexID, func(*storedSpec) []byte { return []byte(specKey) })),
		tableEdits: table(tableEdits,
			unique(indexID, func(e *storedEdit) []byte { return editKey(e.BlockKey) })),
		tablePlugins: table(tablePlugins,
			unique(indexID, func(p *core.Plugin) []byte { return pluginKey(p.Ref()) })),
		tableSlots: table(tableSlots,
			unique(indexID, func(s *core.PluginSlot) []byte { return slotKey(s.Kind, s.Name) })),
		tableEvents: table(tableEvents,
			unique(indexID, func(e *core.PluginEvent) []byte { return numberKey(e.Number) })),
		tableUploads: table(tableUploads,
			unique(indexID, func(u *storedUpload) []byte { return []byte(u.name) })),
		tablePieces: table(tablePieces,
			unique(indexID, func(p *storedPiece) []byte { return pieceKey(p.owner, p.offset) })),
		tableTokens: table(tableTokens,
			unique(indexID, func(t *core.Token) []byte { return []byte(t.ID) })),
		tableCertificates: table(tableCertificates,
			unique(indexID, func(c *core.AgentCertificate) []byte { return []byte(c.Name) })),
		tableRevocations: revocationTable(),
		tableEvictions: table(tableEvictions,
			unique(indexID, func(e *eviction) []byte { return []byte(e.node) })),
		tableDrains: table(tableDrains,
			unique(indexID, func(d *pendingDrain) []byte { return []byte(d.Node) })),
		tableOutages: table(tableOutages,
			unique(indexID, func(o *core.Outage) []byte { return numberKey(o.Number) })),
		tableAudit: table(tableAudit,
			unique(indexID, func(a *core.AuditEvent) []byte { return auditKey(a, a.Number) })),
		tableReceipts: table(tableReceipts,
			unique(indexID, func(r *core.Receipt) []byte { return numberKey(r.Number) }),
			unique(indexKey, func(r *core.Receipt) []byte { return []byte(r.Key) })),
		tableExternal: table(tableExternal,
			unique(indexID, func(x *core.ExternalJob) []byte { return numberKey(uint64(x.ID)) }),
			unique(indexName, externalNameKey)),
		tablePromises: table(tablePromises,
			unique(indexID, func(p *core.Promise) []byte { return numberKey(uint64(p.Job)) })),
		tableFeeds: table(tableFeeds,
			unique(indexID, func(f *core.Feed) []byte { return ownerKey(f.Name) })),
		tableStates: table(tableStates,
			unique(indexID, func(s *core.StateInfo) []byte { return ownerKey(s.Plugin) })),
		tableEntries: table(tableEntries,
			unique(indexID, func(e *storedEntry) []byte { return entryKey(e.plugin, e.Key) })),
	}}
}

func table(name string, indexes ...*memdb.IndexSchema) *memdb.TableSchema {
	t := &memdb.TableSchema{Name: name, Indexes: make(map[string]*memdb.IndexSchema, len(indexes))}
	for _, index := range indexes {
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

func numberKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

func pluginKey(ref core.PluginRef) []byte { return []byte(ref.Name + "\x00" + ref.Version) }

// slotKey with an empty name is the beginning of the keys of a kind's slots.
func slotKey(kind core.PluginKind, name string) []byte { return []byte(string(kind) + "\x00" + name) }
