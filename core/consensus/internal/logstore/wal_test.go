package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

// crashCopy copies the directory of an open store, as a crash would leave it.
func crashCopy(t *testing.T, s *boltStore) string {
	t.Helper()
	return storetest.CopyDir(t, filepath.Dir(s.path))
}

// reopen opens a store until the test ends.
func reopen(t *testing.T, dir string) *boltStore {
	t.Helper()
	s, err := openBoltStore(dir, "a")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.db.Close() })
	return s
}

func TestKilledStoreHasEveryEntry(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	storetest.Must(t, s.StoreLogs(storetest.Entries(1, 3)), s.StoreLogs(storetest.Entries(4, 4)))
	again := reopen(t, crashCopy(t, s))
	again.mustHold(t, 1, 4)
	storetest.Must(t, again.StoreLogs(storetest.Entries(5, 9)))
	reopen(t, crashCopy(t, again)).mustHold(t, 1, 9)
}

// This also covers a batch that is larger than the WAL.
func TestFullWALIsFlushed(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	next := uint64(1)
	add := func(size int) {
		t.Helper()
		storetest.Must(t, s.StoreLog(&raft.Log{Index: next, Term: 1, Type: raft.LogCommand, Data: make([]byte, size)}))
		next++
	}
	for range 10 {
		add(1 << 20)
	}
	add(walBytes)
	add(10)
	if flushed, unflushed := s.splitAtFlush(); flushed != next-2 || len(unflushed) != 1 {
		t.Errorf("flushed up to %d, %d unflushed", flushed, len(unflushed))
	}
	s.mustHold(t, 1, next-1)
	reopen(t, crashCopy(t, s)).mustHold(t, 1, next-1)
	if bytes, last, err := s.SizeFrom(next - 2); err != nil || last != next-1 || bytes != walBytes+10+2*recordHeaderSize {
		t.Errorf("%d bytes up to %d: %v", bytes, last, err)
	}
	if n, err := s.TailCount(100, 1<<20+walBytes); err != nil || n != 2 {
		t.Errorf("%d entries fit: %v", n, err)
	}
}

// Replaying the WAL must not restore deleted entries.
func TestDeletionsSurviveCrash(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	storetest.Must(t, s.StoreLogs(storetest.Entries(1, 100)), s.DeleteRange(51, 100))
	reopen(t, crashCopy(t, s)).mustHold(t, 1, 50)
	storetest.Must(t, s.StoreLogs(storetest.Entries(51, 60)), s.DeleteRange(1, 55))
	reopen(t, crashCopy(t, s)).mustHold(t, 56, 60)
	storetest.Must(t, s.DeleteRange(56, 60))
	reopen(t, crashCopy(t, s)).mustHold(t, 0, 0)
	storetest.Must(t, s.StoreLogs(storetest.Entries(1000, 1001))) // as after installing a snapshot
	reopen(t, crashCopy(t, s)).mustHold(t, 1000, 1001)
}

func TestStoreOfAVersionWithoutWriteAheadLogGetsOne(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, datadir.StoreFile)
	storetest.Must(t, createStore(dir, path, NewIdentity("a")))
	old, err := openFile(path, false)
	storetest.Must(t, err, old.StoreLogs(storetest.Entries(1, 5)), old.Close())
	if _, err := os.Stat(filepath.Join(dir, walFile)); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("the old store has a write-ahead log: %v", err)
	}
	s := reopen(t, dir)
	storetest.Must(t, s.StoreLogs(storetest.Entries(6, 6)))
	s.mustHold(t, 1, 6)
	if id, err := s.Identity(); err != nil || id.Format != formatBolt {
		t.Errorf("identity %+v: %v", id, err)
	}
}

// A torn write was never acknowledged, so the log continues from the entry before it.
func TestTornWriteIsDiscarded(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	storetest.Must(t, s.StoreLogs(storetest.Entries(1, 5)))
	end := s.wal.end
	storetest.Must(t, s.StoreLog(&raft.Log{Index: 6, Term: 1, Type: raft.LogCommand, Data: bytes.Repeat([]byte("torn"), 5*walPage/4)}))
	for page := end; page < s.wal.end; page += walPage {
		dir := crashCopy(t, s)
		storetest.Rewrite(walFile, func(b []byte) []byte { clear(b[page:][:512]); return b })(t, dir)
		again := reopen(t, dir)
		again.mustHold(t, 1, 5)
		storetest.Must(t, again.StoreLogs(storetest.Entries(6, 6)), again.StoreLogs(storetest.Entries(7, 7)))
		reopen(t, crashCopy(t, again)).mustHold(t, 1, 7)
	}
}

func TestDamagedWriteAheadLogIsRefusedAndNotChanged(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := newStore(t)
	for i := range uint64(5) {
		storetest.Must(t, s.StoreLogs(storetest.Entries(2*i+1, 2*i+2)))
	}
	intact := crashCopy(t, s)
	for name, c := range map[string]struct {
		damage func(*testing.T, string)
		want   string
	}{
		"gone":                {storetest.Remove(walFile), "raft.wal: corrupt: the file is missing"},
		"cut short":           {storetest.Rewrite(walFile, func(b []byte) []byte { return b[:walPage] }), "raft.wal: corrupt: it has 4096 bytes"},
		"first header":        {storetest.FlipAt(walFile, 10), "raft.wal at byte 0: corrupt: checksum mismatch"},
		"second header":       {storetest.FlipAt(walFile, walPage+30), "raft.wal at byte 4096: corrupt: checksum mismatch"},
		"first batch":         {storetest.FlipAt(walFile, walStart+9), "raft.wal at byte 8192: corrupt: the entries before entry 3 cannot be read"},
		"entry in the middle": {storetest.Flip(walFile, "entry 5"), "raft.wal at byte 16384: corrupt: the entries before entry 7 cannot be read"},
		"of another store": {func(t *testing.T, dir string) {
			storetest.Must(t, createWAL(dir, identity.RandomID()))
		}, "it is the write-ahead log of another store"},
		"store gone": {storetest.Remove(datadir.StoreFile), "a write-ahead log is present, but raft.db is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := storetest.CopyDir(t, intact)
			c.damage(t, dir)
			before := storetest.Checksums(t, dir)
			_, err := openBoltStore(dir, "a")
			if !errors.Is(err, datadir.ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want %q", err, c.want)
			}
			for path, content := range storetest.Checksums(t, dir) {
				if before[path] != content {
					t.Errorf("%s was changed", path)
				}
			}
		})
	}
}

// Each simulated power cut keeps a random subset of the sectors of the last append.
func TestPowerCutLosesOnlyUnacknowledgedWrite(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const cuts = 200
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := newStore(t)
	// image mirrors the file. Reading only the pages in use avoids copying 4 MiB for every cut.
	image := make([]byte, walBytes)
	_, err := s.wal.file.ReadAt(image, 0)
	storetest.Must(t, err)
	read := func(to []byte) []byte {
		_, err := s.wal.file.ReadAt(to[:s.wal.end], 0)
		storetest.Must(t, err)
		return to
	}
	cut := bytes.Clone(image)
	last, torn := uint64(0), 0
	add := func(n int) {
		storetest.Must(t, s.StoreLogs(storetest.Entries(last+1, last+uint64(n))))
		last += uint64(n)
	}
	for range cuts {
		add(1 + random.IntN(300))
		if random.IntN(10) == 0 {
			storetest.Must(t, s.DeleteRange(last/2, last))
			last = last/2 - 1
			add(1)
		}
		before, acknowledged, generation := read(image), last, s.wal.header.generation
		add(1 + random.IntN(300))
		if s.wal.header.generation != generation {
			continue
		}
		read(cut)
		for sector := 0; sector < int(s.wal.end); sector += 512 {
			if random.IntN(3) == 0 {
				copy(cut[sector:][:512], before[sector:])
			}
		}
		read(image)
		var report datadir.Report
		c := decodeWAL(cut, s.wal.header.owner, &report)
		storetest.Must(t, report.Err())
		switch got := c.records[len(c.records)-1].Index; got {
		case acknowledged:
			torn++
		case last:
		default:
			t.Fatalf("the log ends at %d, want %d or %d", got, acknowledged, last)
		}
	}
	t.Logf("%d of %d cuts tore the last write", torn, cuts)
	reopen(t, crashCopy(t, s)).mustHold(t, 1, last)
}

func FuzzReadWAL(f *testing.F) {
	header := newWALHeader(identity.RandomID(), 0)
	var records [][]byte
	for _, entry := range sampleEntries() {
		records = append(records, encodeRecord(entry))
	}
	intact := append(header.encodeBatch(nil, 1, records), header.encodeBatch(nil, 5, records[:1])...)
	f.Add(uint32(0), []byte{})
	f.Add(uint32(4), []byte{255, 255, 255, 255})
	f.Add(uint32(walBatchHeader), []byte{255})
	f.Fuzz(func(t *testing.T, at uint32, patch []byte) {
		b := slices.Clone(intact)
		copy(b[int(at)%len(b):], patch)
		for offset := int64(0); offset < int64(len(b)); {
			found, next, ok := header.decodeBatch(b, offset)
			if ok != (next > offset) || !ok && len(found) > 0 {
				t.Fatalf("at %d: %d entries, next at %d, %v", offset, len(found), next, ok)
			}
			if !ok {
				break
			}
			offset = next
		}
	})
}

// BenchmarkStoreLogs compares appends with plain sequential writes and fdatasync on the same disk.
func BenchmarkStoreLogs(b *testing.B) {
	for _, size := range []int{300, 40 << 10} {
		b.Run(fmt.Sprint("bytes=", size), func(b *testing.B) {
			s := newStore(b)
			bare, err := os.Create(filepath.Join(b.TempDir(), "bare"))
			if err != nil {
				b.Fatal(err)
			}
			defer bare.Close()
			data := make([]byte, size)
			var ours, disks []time.Duration
			for i := range b.N {
				began := time.Now()
				if err := s.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 1, Data: data}); err != nil {
					b.Fatal(err)
				}
				between := time.Now()
				if _, err := bare.Write(data); err != nil {
					b.Fatal(err)
				}
				if err := unix.Fdatasync(int(bare.Fd())); err != nil {
					b.Fatal(err)
				}
				ours, disks = append(ours, between.Sub(began)), append(disks, time.Since(between))
			}
			slices.Sort(ours)
			slices.Sort(disks)
			half := b.N / 2
			b.ReportMetric(ours[half].Seconds()*1e6, "p50-us")
			b.ReportMetric(ours[b.N*99/100].Seconds()*1e6, "p99-us")
			b.ReportMetric(disks[half].Seconds()/ours[half].Seconds(), "xR")
		})
	}
}
