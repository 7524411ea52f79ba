package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// bigStore returns the bytes of a store with every kind of page: branches, leaves, one
// that goes on in others, buckets in their place and in pages, and pages that are free.
func bigStore(t testing.TB) []byte {
	t.Helper()
	dir := t.TempDir()
	s, err := openStore(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	id, _ := s.Identity()
	id.Cluster = "c"
	steps := []error{
		s.Bootstrap(id, storetest.FirstEntry()),
		s.StoreLogs(storetest.Entries(2, 400)),
		s.StoreLog(&raft.Log{Index: 401, Term: 1, Type: raft.LogCommand, Data: bytes.Repeat([]byte("large"), 4000)}),
		s.StoreLogs(storetest.Entries(402, 700)),
		s.DeleteRange(1, 100),
		s.Set([]byte("LastVoteCand"), []byte("b")),
		s.Close(),
	}
	for _, err := range steps {
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(filepath.Join(dir, datadir.StoreFile))
	if err != nil {
		t.Fatal(err)
	}
	scan := scanPages(bytes.NewReader(b), int64(len(b)), &datadir.Report{}, func(string, []byte, []byte, int64) {})
	return b[:int64(scan.end)*scan.pageSize] // without what was never used
}

// digest reads a store and returns what is in it, one way or another, and the damage.
func digest(b []byte) (content string, found datadir.Report) {
	sum := fnv.New128a()
	c := readContents(bytes.NewReader(b), int64(len(b)), &found, func(r Record) {
		_ = binary.Write(sum, binary.LittleEndian, r.Index)
		_, _ = sum.Write(r.Bytes)
		var entry raft.Log
		found.AddAt(datadir.StoreFile, r.Offset, r.Index, decodeRecord(r.Index, r.Bytes, &entry))
	})
	return fmt.Sprint(c.Identity, c.stable, c.First, c.Last, sum.Sum(nil)), found
}

// Whatever byte of a store changes, it is told, or it is one that nothing reads.
func TestNoChangedByteOfAStoreGoesUnnoticed(t *testing.T) {
	whole := bigStore(t)
	content, found := digest(whole)
	if len(found) > 0 {
		t.Fatal(found)
	}
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d, %d bytes", seed, len(whole))
	random := rand.New(rand.NewPCG(seed, 0))
	told := 0
	const changes = 1000
	for range changes {
		at, bit := random.IntN(len(whole)), random.IntN(8)
		whole[at] ^= 1 << bit
		now, found := digest(whole)
		if len(found) > 0 {
			told++
		} else if now != content {
			t.Fatalf("bit %d of byte %d changes what is read, and is not told", bit, at)
		} else if random.IntN(20) == 0 {
			mustOpen(t, whole)
		}
		whole[at] ^= 1 << bit
	}
	if told < changes/10 {
		t.Errorf("%d of %d changes were told", told, changes)
	}
	t.Logf("%d of %d told", told, changes)
}

// mustOpen has bbolt open the file, which ends the process over a page that it cannot use.
func mustOpen(t *testing.T, b []byte) {
	t.Helper()
	path := filepath.Join(t.TempDir(), datadir.StoreFile)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := openFile(path, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkReadStore is what a start pays to have its pages looked at before bbolt does.
func BenchmarkReadStore(b *testing.B) {
	dir := b.TempDir()
	s, err := openStore(dir, "a")
	if err != nil {
		b.Fatal(err)
	}
	const n = 100_000
	for first := uint64(1); first < n; first += 1000 {
		list := storetest.Entries(first, first+999)
		for _, entry := range list {
			entry.Data = bytes.Repeat([]byte("x"), 256)
		}
		if err := s.StoreLogs(list); err != nil {
			b.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		var found datadir.Report
		if _, err := readStore(filepath.Join(dir, datadir.StoreFile), &found, func(Record) {}); err != nil || len(found) > 0 {
			b.Fatal(err, found)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/100k-entries")
}

func FuzzReadStore(f *testing.F) {
	whole := bigStore(f)
	f.Add(uint32(0), []byte{})
	f.Add(uint32(16), []byte{1, 2, 3})
	f.Add(uint32(4096*3+8), []byte{2, 0, 255, 255})
	f.Fuzz(func(_ *testing.T, at uint32, patch []byte) {
		b := slices.Clone(whole)
		copy(b[int(at)%len(b):], patch)
		digest(b) // must end, and not panic
	})
}
