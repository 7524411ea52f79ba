package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

// bigStore returns a bbolt file with branch, leaf, overflow and free pages, and with inline and regular buckets.
func bigStore(t testing.TB) []byte {
	t.Helper()
	dir := t.TempDir()
	s, err := openBoltStore(dir, "a")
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
	path := filepath.Join(dir, datadir.StoreFile)
	storetest.TrimBolt(t, path)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// digest scans a bbolt file and returns a fingerprint of its contents and the damage found.
func digest(b []byte) (content string, report datadir.Report) {
	sum := crc32.NewIEEE()
	c := scanBolt(bytes.NewReader(b), int64(len(b)), &report, func(r Record) {
		_ = binary.Write(sum, binary.LittleEndian, r.Index)
		_, _ = sum.Write(r.Bytes)
		var entry raft.Log
		report.AddAt(datadir.StoreFile, r.Offset, r.Index, decodeRecord(r.Index, r.Bytes, &entry))
	})
	return fmt.Sprint(c.Identity, c.stable, c.First, c.Last, sum.Sum(nil)), report
}

// A flipped bit must either be reported or leave the contents unchanged.
func TestScanDetectsBitFlips(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	intact := bigStore(t)
	content, report := digest(intact)
	if len(report) > 0 {
		t.Fatal(report)
	}
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d, %d bytes", seed, len(intact))
	random := rand.New(rand.NewPCG(seed, 0))
	detected := 0
	const changes = 1000
	for range changes {
		at, bit := random.IntN(len(intact)), random.IntN(8)
		intact[at] ^= 1 << bit
		now, report := digest(intact)
		if len(report) > 0 {
			detected++
		} else if now != content {
			t.Fatalf("bit %d of byte %d changes what is read, and is not detected", bit, at)
		} else if random.IntN(20) == 0 {
			mustOpen(t, intact)
		}
		intact[at] ^= 1 << bit
	}
	if detected < changes/10 {
		t.Errorf("%d of %d changes were detected", detected, changes)
	}
	t.Logf("%d of %d detected", detected, changes)
}

// The bucket's root is the only page reference that no range of keys constrains.
func TestScanDetectsAnotherRootOfTheLog(t *testing.T) {
	t.Parallel()
	b := bigStore(t)
	content, _ := digest(b)
	for at := range b {
		if !bytes.HasPrefix(b[at:], []byte("}log")) { // the identity's JSON, then the bucket's name and root page
			continue
		}
		root := b[at+4:][:8]
		intact := native.Uint64(root)
		for page := range uint64(len(b) / os.Getpagesize()) {
			native.PutUint64(root, page)
			if now, report := digest(b); now != content && len(report) == 0 {
				t.Errorf("page %d instead of %d changes what is read, and is not detected", page, intact)
			}
		}
		native.PutUint64(root, 1)
		if _, report := digest(b); len(report) > 0 {
			return // this was the current copy of the page
		}
		native.PutUint64(root, intact)
	}
	t.Fatal("the root of the log was not found")
}

// mustOpen opens the file with bbolt, which crashes on a corrupt page.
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

// BenchmarkReadStore measures the integrity scan at startup.
func BenchmarkReadStore(b *testing.B) {
	dir := b.TempDir()
	s, err := openBoltStore(dir, "a")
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
		var report datadir.Report
		if _, err := scanFiles(filepath.Join(dir, datadir.StoreFile), &report, func(Record) {}); err != nil || len(report) > 0 {
			b.Fatal(err, report)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/100k-entries")
}

func FuzzReadStore(f *testing.F) {
	intact := bigStore(f)
	f.Add(uint32(0), []byte{})
	f.Add(uint32(16), []byte{1, 2, 3})
	f.Add(uint32(4096*3+8), []byte{2, 0, 255, 255})
	f.Fuzz(func(_ *testing.T, at uint32, patch []byte) {
		b := slices.Clone(intact)
		copy(b[int(at)%len(b):], patch)
		digest(b) // must not hang or panic
	})
}
