package state

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// data is the state as of one index. It never changes.
type data struct {
	head
	db     *memdb.MemDB
	tables tables
	level  uint32 // the cluster's feature level; 0 in a snapshot that no store has
}

// emptyData returns the state at index 0, at the newest feature level.
func emptyData() data {
	tables, rules := newTables(), newRules()
	return data{
		level: wire.FeatureLevel, db: newDB(), tables: tables,
		head: head{nextJob: 1, rules: rules, usage: countUsage(tables.jobs, rules), fastHash: true},
	}
}

// read returns a transaction for one lookup: memdb promises nothing about sharing one.
func (v *data) read() *memdb.Txn { return v.db.Txn(false) }

// digest returns the hash that replicas compare.
func (v *data) digest() core.Digest {
	var b []byte
	for _, lane := range v.tally {
		b = binary.LittleEndian.AppendUint64(b, lane)
	}
	b = binary.LittleEndian.AppendUint64(b, v.index)
	b = binary.LittleEndian.AppendUint64(b, uint64(unixNano(v.at)))
	b = binary.LittleEndian.AppendUint64(b, uint64(v.nextJob))
	if v.seeded {
		b = append(b, 1)
	}
	if v.restores > 0 { // a version that does not know of it has applied no restore
		b = binary.LittleEndian.AppendUint64(b, v.restored)
		b = binary.LittleEndian.AppendUint32(b, v.restores)
	}
	if !v.savedAt.IsZero() {
		b = binary.LittleEndian.AppendUint64(b, uint64(unixNano(v.savedAt)))
	}
	for _, r := range v.skippedIDs() {
		b = binary.LittleEndian.AppendUint64(b, uint64(r.First))
		b = binary.LittleEndian.AppendUint64(b, uint64(r.Last))
	}
	return core.Digest{Format: digestFormat, Sum: sha256.Sum256(b)}
}
