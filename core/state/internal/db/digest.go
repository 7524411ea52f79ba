package db

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/quoting"
	"github.com/rowelhq/rowel/core/wire"
)

// digestFormat grows when an equal state gets another digest: with every change to how
// records are written. Replicas of two versions then compare nothing, instead of taking
// each other for diverged.
const digestFormat = 1

// Checksum is the sum of the hashes of all records, modulo 2^64 in each lane. It depends on
// what the state is and not on how it came to be, so a replica that started from a
// snapshot has the same one; and a record that changes unseen leaves a difference that
// no later write takes away.
type Checksum [4]uint64

func (t *Checksum) Add(hash [sha256.Size]byte) {
	for lane := range t {
		t[lane] += binary.LittleEndian.Uint64(hash[8*lane:])
	}
}

func (t *Checksum) remove(hash [sha256.Size]byte) {
	for lane := range t {
		t[lane] -= binary.LittleEndian.Uint64(hash[8*lane:])
	}
}

// Hasher hashes records as snapshots write them, so that a field which one forgets the
// other cannot remember.
type Hasher struct {
	encoder Encoder
	buffer  []byte // reused
	Off     bool   // the state has no digest; see Scratch
}

// Record returns the hash of a record of the database. That of a payload has the hash of
// its content instead of the content: it is written again with every job that ends.
func (h *Hasher) Record(record any) [sha256.Size]byte {
	if payload, ok := record.(*StoredPayload); ok {
		counted := &wire.StoredPayload{Job: uint64(payload.Job), Unfinished: payload.Unfinished, RetiredUnixNano: payload.Retired}
		h.marshal(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Payload{Payload: counted}})
		h.buffer = append(h.buffer, payload.Hash[:]...)
	} else if feed, ok := record.(*core.Feed); ok { // its checksum was verified, and stands for the content
		h.marshal(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Feed{Feed: &wire.StoredFeed{Feed: wire.FromFeed(feed)}}})
	} else {
		h.marshal(h.encoder.Message(record))
	}
	return sha256.Sum256(h.buffer)
}

func (h *Hasher) marshal(message proto.Message) {
	var err error
	h.buffer, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(h.buffer[:0], message)
	Must(err)
}

// Digest returns the hash that replicas compare.
func (v *State) Digest() core.Digest {
	var b []byte
	for _, lane := range v.Checksum {
		b = binary.LittleEndian.AppendUint64(b, lane)
	}
	b = binary.LittleEndian.AppendUint64(b, v.Index)
	b = binary.LittleEndian.AppendUint64(b, uint64(UnixNano(v.At)))
	b = binary.LittleEndian.AppendUint64(b, uint64(v.NextJob))
	if v.Seeded {
		b = append(b, 1)
	}
	if v.Restores > 0 { // a version that does not know of it has applied no restore
		b = binary.LittleEndian.AppendUint64(b, v.Restored)
		b = binary.LittleEndian.AppendUint32(b, v.Restores)
	}
	if !v.SavedAt.IsZero() {
		b = binary.LittleEndian.AppendUint64(b, uint64(UnixNano(v.SavedAt)))
	}
	if v.UpgradedFrom > 0 {
		b = binary.LittleEndian.AppendUint32(b, v.UpgradedFrom)
	}
	if v.WasNonStrict {
		b = append(b, "non-strict"...)
	}
	if r := v.Rebuild; r != (core.Rebuild{}) {
		b = fmt.Appendf(b, "%q %d %t %d", r.ClusterID, UnixNano(r.SavedAt), r.Rerun, UnixNano(r.WaitUntil))
	}
	if r := v.Rebuild; !r.At.IsZero() {
		b = fmt.Appendf(b, "%q", r.Earlier)
		for each := range r.All() {
			b = fmt.Appendf(b, "%q %d %t %d %d", each.ClusterID, UnixNano(each.SavedAt), each.Rerun, UnixNano(each.At), UnixNano(each.FirstAt))
		}
	}
	if s := v.Backup; s.Lacks != "" {
		b = fmt.Appendf(b, "%d %q %q", UnixNano(s.LackedAt), quoting.Stable(s.LackedOn), quoting.Stable(s.Lacks))
	}
	if s := v.Backup; s != (core.BackupStatus{}) {
		b = fmt.Appendf(b, "%d %d %d %d %q %q %d %d", s.Interval, UnixNano(s.SavedAt), s.Records,
			UnixNano(s.FailedAt), quoting.Stable(s.FailedOn), quoting.Stable(s.Failure), UnixNano(s.ShrunkAt), s.ShrunkFrom)
	}
	if lease := v.ImportLease; lease != (core.ImportLease{}) {
		b = fmt.Appendf(b, "%d %t", UnixNano(lease.Until), lease.Cancels)
	}
	if s := v.Settings; s != nil {
		b = fmt.Appendf(b, "%q %d %q %d %x", s.ID, s.Version, quoting.Stable(s.By), UnixNano(s.At), xxhash.Sum64String(s.Text))
		for _, text := range s.Earlier {
			b = binary.LittleEndian.AppendUint64(b, xxhash.Sum64String(text))
		}
	}
	if v.Mail.Index > 0 {
		b = fmt.Appendf(b, "%d %d", v.Mail.Index, UnixNano(v.Mail.Until))
	}
	for _, account := range v.FormerAccounts() {
		b = fmt.Appendf(b, "%q %q", account.Name, account.Parent)
	}
	for _, r := range v.SkippedIDs() {
		b = binary.LittleEndian.AppendUint64(b, uint64(r.First))
		b = binary.LittleEndian.AppendUint64(b, uint64(r.Last))
	}
	return core.Digest{Format: digestFormat, Sum: sha256.Sum256(b)}
}

// payloadHasher hashes the encodings of payloads for the digest. From feature.FastHash it uses XXH64: SHA-256 takes
// most of the time to load or queue jobs with large environments, and the digest detects faults, not forgery.
type payloadHasher struct {
	Fast     bool
	previous []byte // the last encoding that SHA-256 hashed; empty: none
	hash     [sha256.Size]byte
}

func (h *payloadHasher) sum(encoded []byte) (hash [sha256.Size]byte) {
	if h.Fast {
		binary.BigEndian.PutUint64(hash[:], xxhash.Sum64(encoded))
		return hash
	}
	if len(encoded) == 0 || !bytes.Equal(encoded, h.previous) {
		h.hash, h.previous = sha256.Sum256(encoded), append(h.previous[:0], encoded...)
	}
	return h.hash
}

// HashedFor returns the same state with the payload hashes of a feature level; v itself if it has them.
// It calls step for each payload.
func (v *State) HashedFor(level uint32, step func()) *State {
	fast := level >= feature.FastHash
	if v.FastHash == fast {
		return v
	}
	next := &State{DB: v.DB, Tables: v.Tables.copied(), Head: v.Head, Level: v.Level, SavedLevel: v.SavedLevel}
	next.FastHash = fast
	content, whole := payloadHasher{Fast: fast}, Hasher{}
	var encoded []byte
	for before := range Records(v.Tables.Payloads) {
		step()
		encoded = encoded[:0]
		for _, field := range before.fields {
			encoded = append(encoded, field.String()...)
		}
		after := new(*before)
		after.Hash = content.sum(encoded)
		next.Tables.Payloads.Set(after.Job, after)
		next.unlistPayload(next.Tables, before)
		next.ListPayload(next.Tables, after)
		next.Checksum.remove(whole.Record(before))
		next.Checksum.Add(whole.Record(after))
	}
	return next
}

// Rehash takes into the sum that a record of a table has another in its place; nil is none. Neither changes any more, so
// that one which the entry replaces again takes out what it has added.
//
// The record of an array with many ranges is slow to hash, and is written again for each element that a command names.
// So only its last version is hashed, by commit.
func (tx *Tx) Rehash(before, after any) {
	const manyRanges = 16
	tx.Step()
	if tx.Hasher.Off {
		return
	}
	if job, ok := before.(*core.Job); ok && tx.unhashed[job.ID] != nil {
		delete(tx.unhashed, job.ID)
	} else if before != nil {
		tx.Checksum.remove(tx.Hasher.Record(before))
	}
	if job, ok := after.(*core.Job); ok && Ranges(job) > manyRanges {
		if tx.unhashed == nil {
			tx.unhashed = map[core.JobID]*core.Job{}
		}
		tx.unhashed[job.ID] = job
	} else if after != nil {
		tx.Checksum.Add(tx.Hasher.Record(after))
	}
}
