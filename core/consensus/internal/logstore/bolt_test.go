package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

func newStore(t testing.TB) *boltStore {
	t.Helper()
	s, err := openBoltStore(t.TempDir(), "a")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func (s *boltStore) mustHold(t testing.TB, first, last uint64) {
	t.Helper()
	gotFirst, _ := s.FirstIndex()
	gotLast, _ := s.LastIndex()
	if gotFirst != first || gotLast != last {
		t.Fatalf("log has %d to %d, want %d to %d", gotFirst, gotLast, first, last)
	}
	if first == 0 {
		return
	}
	for i := first; i <= last; i++ {
		var entry raft.Log
		if err := s.GetLog(i, &entry); err != nil {
			t.Fatal(err)
		}
	}
	for _, outside := range []uint64{first - 1, last + 1} {
		var entry raft.Log
		if err := s.GetLog(outside, &entry); !errors.Is(err, raft.ErrLogNotFound) {
			t.Fatalf("entry %d outside the log: %v", outside, err)
		}
	}
}

func TestStoreStartsEmpty(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	s.mustHold(t, 0, 0)
	if _, err := s.GetUint64([]byte("CurrentTerm")); err == nil || err.Error() != "not found" {
		t.Errorf("missing key: %v, raft expects \"not found\"", err)
	}
}

func TestStoreRefusesAGap(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	if err := s.StoreLogs(storetest.Entries(5, 8)); err != nil { // after a snapshot, the log can start at any index
		t.Fatal(err)
	}
	if err := s.StoreLogs(storetest.Entries(10, 11)); err == nil {
		t.Error("stored entries that leave a gap")
	}
	if err := s.StoreLog(storetest.Entries(8, 8)[0]); err == nil {
		t.Error("overwrote an entry without truncating")
	}
	if err := s.DeleteRange(6, 7); err == nil {
		t.Error("deleted from the middle")
	}
	s.mustHold(t, 5, 8)
}

func TestStoreTruncatesEitherEndAcrossChunks(t *testing.T) {
	t.Parallel()
	const n = 3*deleteChunk + 7
	for _, c := range []struct {
		name            string
		lowest, highest uint64
		first, last     uint64
	}{
		{"the oldest", 1, 2*deleteChunk + 3, 2*deleteChunk + 4, n},
		{"the newest", 10, n, 1, 9},
		{"all", 1, n, 0, 0},
		{"more than there is", 0, n + 100, 0, 0},
		{"the first", 1, 1, 2, n},
		{"the last", n, n, 1, n - 1},
		{"none", n + 1, n + 5, 1, n},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStore(t)
			if err := s.StoreLogs(storetest.Entries(1, n)); err != nil {
				t.Fatal(err)
			}
			if err := s.DeleteRange(c.lowest, c.highest); err != nil {
				t.Fatal(err)
			}
			s.mustHold(t, c.first, c.last)
		})
	}
}

func TestStoreKeepsEverythingAcrossReopening(t *testing.T) {
	dir := t.TempDir()
	s, err := openBoltStore(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	id, err := s.Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []error{
		s.StoreLogs(storetest.Entries(1, 100)), s.SetUint64([]byte("CurrentTerm"), 7), s.Set([]byte("LastVoteCand"), []byte("b")),
		s.Close(),
	} {
		if step != nil {
			t.Fatal(step)
		}
	}
	s, err = openBoltStore(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck
	s.mustHold(t, 1, 100)
	if term, err := s.GetUint64([]byte("CurrentTerm")); err != nil || term != 7 {
		t.Errorf("term %d: %v", term, err)
	}
	if vote, err := s.Get([]byte("LastVoteCand")); err != nil || string(vote) != "b" {
		t.Errorf("vote %q: %v", vote, err)
	}
	if again, err := s.Identity(); err != nil || again.ServerID() != id.ServerID() {
		t.Errorf("identity %+v: %v", again, err)
	}
}

func TestBootstrapHappensOnce(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	id, err := s.Identity()
	if err != nil {
		t.Fatal(err)
	}
	id.Cluster = "c"
	if err := s.Bootstrap(id, storetest.Entries(1, 1)); err != nil {
		t.Fatal(err)
	}
	if err := s.Bootstrap(id, storetest.Entries(1, 1)); !errors.Is(err, raft.ErrCantBootstrap) {
		t.Fatalf("second bootstrap: %v", err)
	}
	s.mustHold(t, 1, 1)
}

func TestMissingStoreBesideSnapshotsIsRefused(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, datadir.SnapshotsDir, "1-2-3"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := openBoltStore(dir, "a"); !errors.Is(err, datadir.ErrCorrupt) || !strings.Contains(err.Error(), "is missing") {
		t.Fatalf("error %v", err)
	}
}

func BenchmarkDeleteRange(b *testing.B) {
	const n = 100_000
	for b.Loop() {
		b.StopTimer()
		s := newStore(b)
		for i := uint64(1); i < n; i += 1000 {
			if err := s.StoreLogs(storetest.Entries(i, i+999)); err != nil {
				b.Fatal(err)
			}
		}
		b.StartTimer()
		if err := s.DeleteRange(1, n-10); err != nil {
			b.Fatal(err)
		}
	}
}

func TestEntriesThatFitAreCountedFromTheNewest(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	if err := s.StoreLogs(storetest.Entries(1, 9)); err != nil { // 33 bytes each
		t.Fatal(err)
	}
	for _, c := range []struct {
		maxEntries uint64
		maxBytes   int64
		want       uint64
	}{{100, 1 << 20, 9}, {4, 1 << 20, 4}, {100, 3 * 33, 3}, {100, 3*33 - 1, 2}, {100, 0, 0}} {
		if got, err := s.TailCount(c.maxEntries, c.maxBytes); err != nil || got != c.want {
			t.Errorf("TailCount(%d, %d) = %d, %v, want %d", c.maxEntries, c.maxBytes, got, err, c.want)
		}
	}
	if bytes, last, err := s.SizeFrom(7); err != nil || bytes != 3*33 || last != 9 {
		t.Errorf("SizeFrom(7) = %d, %d, %v, want %d, 9", bytes, last, err, 3*33)
	}
}

// storeLarge appends entries of a job with a large environment each.
func (s *boltStore) storeLarge(t testing.TB, first, last uint64) {
	t.Helper()
	entries, data := storetest.Entries(first, last), make([]byte, 20<<10)
	for _, entry := range entries {
		entry.Data = data
	}
	if err := s.StoreLogs(entries); err != nil {
		t.Error(err)
	}
}

// evictPages takes the file out of the page cache.
func (s *boltStore) evictPages(t testing.TB) {
	t.Helper()
	s.unmapPages()
	file, err := os.Open(s.path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkAppendDuringCompaction reports the longest append while 400 MB of the log are deleted that are not cached.
func BenchmarkAppendDuringCompaction(b *testing.B) {
	var longest time.Duration
	for b.Loop() {
		s, next := newStore(b), uint64(1)
		for ; next < 20_000; next += 1000 {
			s.storeLarge(b, next, next+999)
		}
		s.evictPages(b)
		deleted := make(chan error, 1)
		go func(highest uint64) { deleted <- s.DeleteRange(1, highest) }(next - 1000)
		for ; len(deleted) == 0; next++ {
			began := time.Now()
			s.storeLarge(b, next, next)
			longest = max(longest, time.Since(began))
		}
		if err := <-deleted; err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(longest.Seconds()*1000, "longest-ms")
}
