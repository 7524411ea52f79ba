package state

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
)

// The tables of memdb. Jobs, nodes and other numerous records are in B-trees instead.
const (
	tableMembers table[*core.Member]      = "members"
	tableSpec    table[*storedSpec]       = "spec"  // at most one
	tableEdits   table[*storedEdit]       = "edits" // of the specification
	tablePlugins table[*core.Plugin]      = "plugins"
	tableSlots   table[*core.PluginSlot]  = "slots"
	tableEvents  table[*core.PluginEvent] = "events" // the history of plugins
	tableUploads table[*storedUpload]     = "uploads"
	tablePieces  table[*storedPiece]      = "pieces" // of modules and uploads
	tableTokens  table[*core.Token]       = "tokens"
	tableAudit   table[*core.AuditEvent]  = "audit"
	tableOutages table[*core.Outage]      = "outages"

	tableReceipts table[*core.Receipt]     = "receipts"
	tableExternal table[*core.ExternalJob] = "external" // jobs of another batch system

	tablePromises table[*core.Promise] = "promises" // to jobs that wait

	tableFeeds   table[*core.Feed]      = "feeds"
	tableStates  table[*core.StateInfo] = "states"  // of plugins
	tableEntries table[*storedEntry]    = "entries" // of those states

	tableCertificates table[*core.AgentCertificate] = "certificates" // of agents
	tableRevocations  table[*core.Revocation]       = "revocations"
	tableEvictions    table[*eviction]              = "evictions"
	tableDrains       table[*pendingDrain]          = "drains" // of nodes that have not registered

	tableCursors    table[*core.EventCursor] = "cursors" // of automations
	tableBatches    table[*core.EventBatch]  = "batches" // of their events
	tableCalls      table[*core.CommandCall] = "calls"
	tableAllowances table[*core.Allowance]   = "allowances"
	tableEndedCalls table[*core.CommandCall] = "ended_calls"
)

// The indexes. Every table has indexID.
const (
	indexID     = "id"
	indexKey    = "key"
	indexName   = "name"
	indexSerial = "serial"
)

func schema() *memdb.DBSchema {
	all := &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{}}
	for _, t := range []*memdb.TableSchema{
		describe(tableMembers, func(m *core.Member) []byte { return []byte(m.ServerID) }),
		describe(tableCursors, func(c *core.EventCursor) []byte { return []byte(c.Slot) }),
		describe(tableBatches, func(b *core.EventBatch) []byte { return numberKey(b.End()) }),
		describe(tableCalls, func(c *core.CommandCall) []byte { return []byte(c.ID) }),
		describe(tableEndedCalls, func(c *core.CommandCall) []byte { return []byte(c.ID) }),
		describe(tableAllowances, allowanceKey),
		describe(tableSpec, func(*storedSpec) []byte { return []byte(specKey) }),
		describe(tableEdits, func(e *storedEdit) []byte { return editKey(e.BlockKey) }),
		describe(tablePlugins, func(p *core.Plugin) []byte { return pluginKey(p.Ref()) }),
		describe(tableSlots, func(s *core.PluginSlot) []byte { return slotKey(s.Kind, s.Name) }),
		describe(tableEvents, func(e *core.PluginEvent) []byte { return numberKey(e.Number) }),
		describe(tableUploads, func(u *storedUpload) []byte { return []byte(u.name) }),
		describe(tablePieces, func(p *storedPiece) []byte { return pieceKey(p.owner, p.offset) }),
		describe(tableTokens, func(t *core.Token) []byte { return []byte(t.ID) }),
		describe(tableCertificates, func(c *core.AgentCertificate) []byte { return []byte(c.Name) }),
		revocationTable(),
		describe(tableEvictions, func(e *eviction) []byte { return []byte(e.node) }),
		describe(tableDrains, func(d *pendingDrain) []byte { return []byte(d.Node) }),
		describe(tableOutages, func(o *core.Outage) []byte { return numberKey(o.Number) }),
		describe(tableAudit, func(a *core.AuditEvent) []byte { return auditKey(a, a.Number) }),
		describe(tableReceipts, func(r *core.Receipt) []byte { return numberKey(r.Number) },
			unique(indexKey, func(r *core.Receipt) []byte { return []byte(r.Key) })),
		describe(tableExternal, func(x *core.ExternalJob) []byte { return numberKey(uint64(x.ID)) },
			unique(indexName, externalNameKey)),
		describe(tablePromises, func(p *core.Promise) []byte { return numberKey(uint64(p.Job)) }),
		describe(tableFeeds, func(f *core.Feed) []byte { return ownerKey(f.Name) }),
		describe(tableStates, func(s *core.StateInfo) []byte { return ownerKey(s.Plugin) }),
		describe(tableEntries, func(e *storedEntry) []byte { return entryKey(e.plugin, e.Key) }),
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

func numberKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

func pluginKey(ref core.PluginRef) []byte { return []byte(ref.Name + "\x00" + ref.Version) }

// slotKey with an empty name is the beginning of the keys of a kind's slots.
func slotKey(kind core.PluginKind, name string) []byte { return []byte(string(kind) + "\x00" + name) }
