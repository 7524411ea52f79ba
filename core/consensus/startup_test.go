package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

// openLog opens the log store of a server that is not running.
func openLog(t testing.TB, dir, name string) logstore.Store {
	t.Helper()
	s, err := logstore.Open(dir, name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// damaged makes a store with a log, closes it and lets damage change its bytes.
func damaged(t *testing.T, damage func(b []byte) []byte) (dir string, broken []byte) {
	t.Helper()
	dir = t.TempDir()
	s := openLog(t, dir, "a")
	id, _ := s.Identity()
	id.Cluster = "c"
	if err := s.Bootstrap(id, storetest.FirstEntry()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.StoreLogs(storetest.Entries(2, 2000)), s.Close()); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, datadir.StoreFile)
	storetest.TrimBolt(t, path)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	broken = damage(whole)
	if err := os.WriteFile(path, broken, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, broken
}

func TestDamagedStoreIsRefusedAndNotChanged(t *testing.T) {
	testenv.Slow(t)
	for name, damage := range map[string]func([]byte) []byte{
		"emptied":                func([]byte) []byte { return nil },
		"cut in the header":      func(b []byte) []byte { return b[:100] },
		"cut in the middle":      func(b []byte) []byte { return b[:64<<10] },
		"zeroed":                 func(b []byte) []byte { return make([]byte, len(b)) },
		"headers zeroed":         func(b []byte) []byte { clear(b[:8192]); return b },
		"identity flipped":       func(b []byte) []byte { storetest.FlipAll(b, `"incarnation":"`); return b },
		"a page's type flipped":  func(b []byte) []byte { b[rootPage(b)*4096+8] ^= 4; return b },
		"a page's count flipped": func(b []byte) []byte { b[rootPage(b)*4096+11] ^= 0x80; return b },
		"a page that is another": func(b []byte) []byte { b[rootPage(b)*4096] ^= 1; return b },
		"second header flipped":  func(b []byte) []byte { b[4096+60] ^= 1; return b },
		"entry flipped":          func(b []byte) []byte { storetest.FlipAll(b, "entry 1500"); return b },
	} {
		t.Run(name, func(t *testing.T) {
			dir, broken := damaged(t, damage)
			cfg := config(t, "a")
			cfg.DataDir, cfg.Listener = dir, listen(t)
			m, err := Open(cfg, &journal{})
			if err == nil {
				_ = m.Close(t.Context())
				t.Fatal("opened a damaged store")
			}
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("error %v, want ErrCorrupt", err)
			}
			t.Log(err)
			if now, _ := os.ReadFile(filepath.Join(dir, datadir.StoreFile)); !bytes.Equal(now, broken) {
				t.Error("the refused file was changed")
			}
			_ = cfg.Listener.Close()
		})
	}
}

// rootPage returns the number of the page with the bucket of buckets.
func rootPage(b []byte) uint64 {
	if binary.NativeEndian.Uint64(b[64:]) > binary.NativeEndian.Uint64(b[4096+64:]) {
		return binary.NativeEndian.Uint64(b[32:])
	}
	return binary.NativeEndian.Uint64(b[4096+32:])
}

func TestUnfinishedSnapshotsAreReaped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		unfinished := filepath.Join(cfg.DataDir, datadir.SnapshotsDir, "1-2-3.tmp")
		if err := os.MkdirAll(unfinished, 0o700); err != nil {
			t.Fatal(err)
		}
		open(t, cfg)
		if _, err := os.Stat(unfinished); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("unfinished snapshot is still there: %v", err)
		}
	})
}

func TestUnreadableSnapshotIsRefusedAndNotChanged(t *testing.T) {
	testenv.Slow(t)
	whole := stopped(t)
	for name, c := range map[string]struct {
		damage func(*testing.T, string)
		want   string
	}{
		"state is another file": {storetest.Rewrite("state.bin", func([]byte) []byte { return []byte("rubbish") }), "state.bin: corrupt: 7 bytes,"},
		"state gone":            {storetest.Remove("state.bin"), "state.bin: no such file"},
		"state flipped":         {storetest.Flip("state.bin", "early"), "CRC mismatch"},
		"description emptied":   {storetest.Truncate("meta.json"), "meta.json: corrupt"},
		"description gone":      {storetest.Remove("meta.json"), "meta.json: no such file"},
		"description of a newer version": {storetest.Rewrite("meta.json", func(b []byte) []byte {
			return bytes.Replace(b, []byte(`"Version":1`), []byte(`"Version":9`), 1)
		}), "meta.json: snapshot version 9"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := whole
			cfg.DataDir = storetest.CopyDir(t, whole.DataDir)
			c.damage(t, cfg.DataDir)
			before := storetest.Checksums(t, cfg.DataDir)
			cfg.Listener = listen(t)
			m, err := Open(cfg, &journal{})
			if err == nil {
				_ = m.Close(t.Context())
				t.Fatal("opened with a damaged snapshot")
			}
			_ = cfg.Listener.Close()
			if !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), cfg.DataDir) {
				t.Errorf("error %q, want %q and the directory", err, c.want)
			}
			if diff := cmp.Diff(before, storetest.Checksums(t, cfg.DataDir)); diff != "" {
				t.Error("what was refused was changed")
			}
		})
	}
}

func TestDamagedOldSnapshotIsToldAndNotInTheWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := stopped(t)
		old := filepath.Join(cfg.DataDir, datadir.SnapshotsDir, "1-2-3")
		if err := os.MkdirAll(old, 0o700); err != nil {
			t.Fatal(err)
		}
		cfg.Listener = nil
		n := open(t, cfg)
		if !n.log.contains("an old snapshot is corrupt") || !n.log.contains("1-2-3/meta.json: no such file") {
			t.Errorf("log:\n%s", n.log)
		}
		n.awaitReady(ReadyOK)
	})
}

func TestLogWithoutAClusterIDIsRefused(t *testing.T) {
	t.Parallel()
	n := &node{t: t, cfg: config(t, "solo")}
	log := openLog(t, n.cfg.DataDir, "solo")
	storetest.Must(t, log.StoreLogs(storetest.FirstEntry()), log.Close())
	if err := n.reopen(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "belongs to no cluster") {
		t.Errorf("open: %v, want ErrCorrupt for the missing cluster ID", err)
	}
}
