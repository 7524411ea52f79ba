package logstore

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

func sampleEntries() []*raft.Log {
	return []*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: []byte("servers")},
		{Index: 2, Term: 1, Type: raft.LogNoop},
		{Index: 3, Term: 2, Type: raft.LogCommand, Data: []byte("data"), Extensions: []byte("ext"), AppendedAt: time.Unix(5, 7)},
		{Index: 4, Term: 2, Type: raft.LogBarrier, Extensions: []byte("ext")},
	}
}

func TestRecordKeepsEveryFieldOfAnEntry(t *testing.T) {
	for _, want := range sampleEntries() {
		var got raft.Log
		if err := decodeRecord(want.Index, encodeRecord(want), &got); err != nil {
			t.Fatal(err)
		}
		if len(got.Data) == 0 {
			got.Data = nil
		}
		if diff := cmp.Diff(*want, got); diff != "" {
			t.Errorf("entry %d:\n%s", want.Index, diff)
		}
	}
}

func TestRecordNoticesEveryFlippedBit(t *testing.T) {
	entry := sampleEntries()[2]
	record := encodeRecord(entry)
	for i := range record {
		for bit := range 8 {
			broken := bytes.Clone(record)
			broken[i] ^= 1 << bit
			var got raft.Log
			if err := decodeRecord(entry.Index, broken, &got); !errors.Is(err, datadir.ErrCorrupt) {
				t.Fatalf("bit %d of byte %d flipped: %v", bit, i, err)
			}
		}
	}
}

func TestRecordUnderWrongIndexIsCorrupt(t *testing.T) {
	entry := sampleEntries()[2]
	var got raft.Log
	if err := decodeRecord(entry.Index+1, encodeRecord(entry), &got); !errors.Is(err, datadir.ErrCorrupt) {
		t.Fatalf("record found under another index: %v", err)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	for _, entry := range sampleEntries() {
		f.Add(entry.Index, encodeRecord(entry))
	}
	f.Add(uint64(0), []byte{})
	f.Fuzz(func(t *testing.T, index uint64, b []byte) {
		var entry raft.Log
		if decodeRecord(index, b, &entry) != nil {
			return
		}
		if again := encodeRecord(&entry); !bytes.Equal(again, b) {
			t.Errorf("decoded and encoded:\n%x\n%x", b, again)
		}
	})
}

func FuzzDecodeIdentity(f *testing.F) {
	id := NewIdentity("a")
	id.Pending = &identity.Proposal{Cluster: "c", Proposer: "a#1", Servers: []identity.Server{{ID: "a#1", Address: "h:1"}}}
	b, err := encodeIdentity(id)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b[4:])
	f.Add([]byte(`{"format":1}`))
	f.Add([]byte(`{"format":3,"name":"a","incarnation":"1"}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		id, err := decodeIdentity(addChecksum(value))
		if err == nil && (id.Name == "" || id.Incarnation == "" || id.Format < formatWithoutWAL || id.Format > formatSegments) {
			t.Errorf("accepted %+v", id)
		}
		_, _ = decodeIdentity(value)
	})
}
