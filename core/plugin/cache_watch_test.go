package plugin

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestLoadGoesOnWithoutACacheThatHangs(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	cfg := Config{CacheDir: t.TempDir()}
	seal := filepath.Join(cfg.CacheDir, loadWith(t, cfg, minimal().bytes(), Limits{}).SHA256(), sealFile)
	must(t, os.Remove(seal))
	must(t, syscall.Mkfifo(seal, 0o600))
	host, err := Open(t.Context(), cfg)
	must(t, err)
	for range 2 {
		loaded, err := host.Load(t.Context(), "minimal", minimal().bytes(), Limits{})
		must(t, err)
		must(t, loaded.Close(t.Context()))
		if hung := host.hungBuilds.Load(); hung != 1 {
			t.Fatalf("%d builds hang", hung)
		}
	}

	must(t, os.WriteFile(seal, nil, 0o600))
	for deadline := time.Now().Add(testenv.Patience); host.CacheHangs(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the cache stays out of use")
		}
	}
}

func TestPruningKeepsWhatIsNeededOrRecentOrNoCode(t *testing.T) {
	dir := t.TempDir()
	host, err := Open(t.Context(), Config{CacheDir: dir})
	must(t, err)
	recent, err := host.Load(t.Context(), "minimal", minimal().bytes(), Limits{})
	must(t, err)
	must(t, recent.Close(t.Context()))
	needed, removed := strings.Repeat("a", 64), strings.Repeat("b", 64)
	kept := []string{recent.SHA256(), needed, removed + ".shipped", "build-1", "lost+found"}
	for _, name := range append([]string{removed, SharedCodePrefix + removed}, kept...) {
		must(t, os.MkdirAll(filepath.Join(dir, name, "code"), 0o700))
	}
	isNeeded := func(sha256 string) bool { return sha256 == needed }

	link := filepath.Join(t.TempDir(), "cache")
	must(t, os.Symlink(dir, link))
	sharing, err := Open(t.Context(), Config{CacheDir: link})
	must(t, err)
	if deleted, err := sharing.PruneCache(isNeeded); deleted != 0 || err != nil {
		t.Errorf("%d new entries of a linked cache were deleted: %v", deleted, err)
	}
	old := time.Now().Add(-2 * sharedCacheLife)
	must(t, os.Chtimes(filepath.Join(dir, removed), old, old))
	must(t, os.Chtimes(dir, old, old))
	if deleted, err := sharing.PruneCache(isNeeded); deleted != 0 || err != nil {
		t.Errorf("a process whose clock is ahead deleted %d entries of a linked cache: %v", deleted, err)
	}
	must(t, os.Chtimes(dir, time.Now(), time.Now()))
	if deleted, err := sharing.PruneCache(isNeeded); deleted != 1 || err != nil {
		t.Errorf("%d old entries of a linked cache were deleted: %v", deleted, err)
	}

	deleted, err := host.PruneCache(isNeeded)
	must(t, err)
	entries, err := os.ReadDir(dir)
	must(t, err)
	var left []string
	for _, entry := range entries {
		left = append(left, entry.Name())
	}
	if deleted != 1 || !slices.Equal(left, slices.Sorted(slices.Values(kept))) {
		t.Errorf("%d entries were deleted, and %v are left", deleted, left)
	}
}
