package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// payloadHasher hashes the encodings of payloads for the digest. From feature.FastHash it uses XXH64: SHA-256 takes
// most of the time to load or queue jobs with large environments, and the digest detects faults, not forgery.
type payloadHasher struct {
	fast     bool
	previous []byte // the last encoding that SHA-256 hashed; empty: none
	hash     [sha256.Size]byte
}

func (h *payloadHasher) sum(encoded []byte) (hash [sha256.Size]byte) {
	if h.fast {
		binary.BigEndian.PutUint64(hash[:], xxhash.Sum64(encoded))
		return hash
	}
	if len(encoded) == 0 || !bytes.Equal(encoded, h.previous) {
		h.hash, h.previous = sha256.Sum256(encoded), append(h.previous[:0], encoded...)
	}
	return h.hash
}

// hashedFor returns the same state with the payload hashes of a feature level; v itself if it has them.
// It calls step for each payload.
func (v *data) hashedFor(level uint32, step func()) *data {
	fast := level >= feature.FastHash
	if v.fastHash == fast {
		return v
	}
	next := &data{db: v.db, tables: v.tables.copied(), head: v.head, level: v.level}
	next.fastHash = fast
	content, whole := payloadHasher{fast: fast}, hasher{}
	var encoded []byte
	for before := range records(v.tables.payloads) {
		step()
		encoded = encoded[:0]
		for _, field := range before.fields {
			encoded = append(encoded, field.String()...)
		}
		after := new(*before)
		after.hash = content.sum(encoded)
		next.tables.payloads.set(after.job, after)
		next.unlistPayload(next.tables, before)
		next.listPayload(next.tables, after)
		next.tally.remove(whole.record(before))
		next.tally.add(whole.record(after))
	}
	return next
}
