package state

import (
	"crypto/sha256"
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// digestFormat grows when an equal state gets another digest: with every change to how
// records are written. Replicas of two versions then compare nothing, instead of taking
// each other for diverged.
const digestFormat = 1

// tally is the sum of the hashes of all records, modulo 2^64 in each lane. It depends on
// what the state is and not on how it came to be, so a replica that started from a
// snapshot has the same one; and a record that changes unseen leaves a difference that
// no later write takes away.
type tally [4]uint64

func (t *tally) add(hash [sha256.Size]byte) {
	for lane := range t {
		t[lane] += binary.LittleEndian.Uint64(hash[8*lane:])
	}
}

func (t *tally) remove(hash [sha256.Size]byte) {
	for lane := range t {
		t[lane] -= binary.LittleEndian.Uint64(hash[8*lane:])
	}
}

// Digest returns what stands for the whole state in a comparison with other replicas.
// Every entry keeps it up to date, so asking costs nothing.
func (v *View) Digest() core.Digest { return v.digest() }

// Content returns a hash of the records alone. Unlike Index and Digest, it stays when an entry changes nothing, as the
// leader's periodic ones do.
func (v *View) Content() (sum [sha256.Size]byte) {
	for i, lane := range v.tally {
		binary.LittleEndian.PutUint64(sum[8*i:], lane)
	}
	return sum
}

// hasher hashes records as snapshots write them, so that a field which one forgets the
// other cannot remember.
type hasher struct {
	scribe scribe
	buffer []byte // reused
	off    bool   // the state has no digest; see Scratch
}

// record returns the hash of a record of the database. That of a payload has the hash of
// its content instead of the content: it is written again with every job that ends.
func (h *hasher) record(record any) [sha256.Size]byte {
	if payload, ok := record.(*storedPayload); ok {
		counted := &wire.StoredPayload{Job: uint64(payload.job), Unfinished: payload.unfinished, RetiredUnixNano: payload.retired}
		h.marshal(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Payload{Payload: counted}})
		h.buffer = append(h.buffer, payload.hash[:]...)
	} else if feed, ok := record.(*core.Feed); ok { // its checksum was verified, and stands for the content
		h.marshal(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Feed{Feed: &wire.StoredFeed{Feed: wire.FromFeed(feed)}}})
	} else {
		h.marshal(h.scribe.message(record))
	}
	return sha256.Sum256(h.buffer)
}

func (h *hasher) marshal(message proto.Message) {
	var err error
	h.buffer, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(h.buffer[:0], message)
	must(err)
}
