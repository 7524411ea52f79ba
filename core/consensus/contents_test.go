package consensus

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
	id, _ := s.identity()
	id.Cluster = "c"
	steps := []error{
		s.bootstrap(id, firstEntry()),
		s.StoreLogs(entries(2, 400)),
		s.StoreLog(&raft.Log{Index: 401, Term: 1, Type: raft.LogCommand, Data: bytes.Repeat([]byte("large"), 4000)}),
		s.StoreLogs(entries(402, 700)),
		s.DeleteRange(1, 100),
		s.Set([]byte("LastVoteCand"), []byte("b")),
		s.close(),
	}
	for _, err := range steps {
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(filepath.Join(dir, storeFile))
	if err != nil {
		t.Fatal(err)
	}
	scan := scanPages(bytes.NewReader(b), int64(len(b)), &damages{}, func(string, []byte, []byte, int64) {})
	return b[:int64(scan.end)*scan.pageSize] // without what was never used
}

// digest reads a store and returns what is in it, one way or another, and the damage.
func digest(b []byte) (content string, found damages) {
	sum := fnv.New128a()
	c := readContents(bytes.NewReader(b), int64(len(b)), &found, func(r record) {
		_ = binary.Write(sum, binary.LittleEndian, r.index)
		_, _ = sum.Write(r.bytes)
		var entry raft.Log
		found.at(storeFile, r.offset, r.index, decodeRecord(r.index, r.bytes, &entry))
	})
	return fmt.Sprint(c.identity, c.stable, c.first, c.last, sum.Sum(nil)), found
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
	path := filepath.Join(t.TempDir(), storeFile)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := openFile(path, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.close(); err != nil {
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
		list := entries(first, first+999)
		for _, entry := range list {
			entry.Data = bytes.Repeat([]byte("x"), 256)
		}
		if err := s.StoreLogs(list); err != nil {
			b.Fatal(err)
		}
	}
	if err := s.close(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		var found damages
		if _, err := readStore(filepath.Join(dir, storeFile), &found, func(record) {}); err != nil || len(found) > 0 {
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
