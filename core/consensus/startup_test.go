package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
)

// openLog opens the log store of a server that is not running.
func openLog(t testing.TB, dir, name, backend string) disk {
	t.Helper()
	s, err := openDisk(dir, name, backend, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// damaged makes a store with a log, closes it and lets damage change its bytes.
func damaged(t *testing.T, damage func(b []byte) []byte) (dir string, broken []byte) {
	t.Helper()
	dir = t.TempDir()
	s := openLog(t, dir, "a", LogBolt)
	id, _ := s.identity()
	id.Cluster = "c"
	if err := s.bootstrap(id, firstEntry()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.StoreLogs(entries(2, 2000)), s.close()); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, storeFile)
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
	for name, damage := range map[string]func([]byte) []byte{
		"emptied":                func([]byte) []byte { return nil },
		"cut in the header":      func(b []byte) []byte { return b[:100] },
		"cut in the middle":      func(b []byte) []byte { return b[:64<<10] },
		"zeroed":                 func(b []byte) []byte { return make([]byte, len(b)) },
		"headers zeroed":         func(b []byte) []byte { clear(b[:8192]); return b },
		"identity flipped":       func(b []byte) []byte { flipAll(b, `"incarnation":"`); return b },
		"a page's type flipped":  func(b []byte) []byte { b[rootPage(b)*4096+8] ^= 4; return b },
		"a page's count flipped": func(b []byte) []byte { b[rootPage(b)*4096+11] ^= 0x80; return b },
		"a page that is another": func(b []byte) []byte { b[rootPage(b)*4096] ^= 1; return b },
		"second header flipped":  func(b []byte) []byte { b[4096+60] ^= 1; return b },
		"entry flipped":          func(b []byte) []byte { flipAll(b, "entry 1500"); return b },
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
			if now, _ := os.ReadFile(filepath.Join(dir, storeFile)); !bytes.Equal(now, broken) {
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
	cfg := config(t, "solo")
	unfinished := filepath.Join(cfg.DataDir, snapshotsDir, "1-2-3.tmp")
	if err := os.MkdirAll(unfinished, 0o700); err != nil {
		t.Fatal(err)
	}
	open(t, cfg)
	if _, err := os.Stat(unfinished); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("unfinished snapshot is still there: %v", err)
	}
}

func TestUnreadableSnapshotIsRefusedAndNotChanged(t *testing.T) {
	whole := stopped(t)
	for name, c := range map[string]struct {
		damage func(*testing.T, string)
		want   string
	}{
		"state is another file": {rewritten("state.bin", func([]byte) []byte { return []byte("rubbish") }), "state.bin: corrupt: 7 bytes,"},
		"state gone":            {removed("state.bin"), "state.bin: no such file"},
		"state flipped":         {flip("state.bin", "early"), "CRC mismatch"},
		"description emptied":   {emptied("meta.json"), "meta.json: corrupt"},
		"description gone":      {removed("meta.json"), "meta.json: no such file"},
		"description of a newer version": {rewritten("meta.json", func(b []byte) []byte {
			return bytes.Replace(b, []byte(`"Version":1`), []byte(`"Version":9`), 1)
		}), "meta.json: snapshot version 9"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := whole
			cfg.DataDir = copied(t, whole.DataDir)
			c.damage(t, cfg.DataDir)
			before := files(t, cfg.DataDir)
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
			if diff := cmp.Diff(before, files(t, cfg.DataDir)); diff != "" {
				t.Error("what was refused was changed")
			}
		})
	}
}

func TestDamagedOldSnapshotIsToldAndNotInTheWay(t *testing.T) {
	cfg := stopped(t)
	old := filepath.Join(cfg.DataDir, snapshotsDir, "1-2-3")
	if err := os.MkdirAll(old, 0o700); err != nil {
		t.Fatal(err)
	}
	cfg.Listener = nil
	n := open(t, cfg)
	if !n.log.contains("an old snapshot is damaged") || !n.log.contains("1-2-3/meta.json: no such file") {
		t.Errorf("log:\n%s", n.log)
	}
	n.awaitReady(ReadyOK)
}
