package imagestore

import (
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestLeastRecentlyUsedImagesAreEvictedUnlessInUse(t *testing.T) {
	r := plainRegistry(t)
	for _, tag := range []string{"a", "b", "c", "d"} {
		r.push(tag, noise(t, 400<<10))
	}
	r.push("large", noise(t, 1500<<10))
	r.push("huge", noise(t, 3000<<10))
	s := newSite(t, r)
	s.CacheSize = 1 << 20
	use := func(tag string) *Image {
		time.Sleep(20 * time.Millisecond) // for the file system's clock
		return s.open(s.job(r.host + "/app:" + tag))
	}
	expect := func(want string) {
		t.Helper()
		if got := s.cached(); got != want {
			t.Fatalf("the cache has %q, want %q", got, want)
		}
	}
	for _, tag := range []string{"a", "b", "a", "c"} {
		must(t, use(tag).Close())
	}
	expect("ca")
	use("a")
	must(t, use("c").Close())
	d := use("d")
	expect("da")
	s.fails(s.job(r.host+"/app:b"), "image cache full")
	must(t, d.Close())
	s.fails(s.job(r.host+"/app:large"), "image cache full")
	s.fails(s.job(r.host+"/app:huge"), "image cache full")
	expect("da")

	if _, err := Remove(t.Context(), s.Settings, r.host+"#app:a"); core.KindOf(err) != core.Conflict {
		t.Errorf("removing an image in use: %v", err)
	}
	if _, err := Remove(t.Context(), s.Settings, "0123456789ab"); core.KindOf(err) != core.NotFound {
		t.Errorf("removing an unknown digest: %v", err)
	}
	_, err := Remove(t.Context(), s.Settings, "")
	must(t, err)
	if expect("a"); strings.Count(s.files(), " ") != 3 {
		t.Errorf("files of one image: %s", s.files())
	}
}

func TestTruncatedEntryIsPulledAgain(t *testing.T) {
	r := plainRegistry(t)
	r.push("1", marked(t, "one"))
	s := newSite(t, r)
	first := s.open(s.job(r.host + "/app:1"))
	must(t, first.Close())
	must(t, os.Truncate(first.File.Name(), 100))
	if got := markerOf(t, s.open(s.job(r.host+"/app:1"))); got != "one" {
		t.Errorf("got %q", got)
	}
}

func TestFilesOfAnotherUserAreNotTrusted(t *testing.T) {
	testenv.Root(t, "give files to another user")
	r := plainRegistry(t)
	r.push("1", marked(t, "one"))
	s := newSite(t, r)
	must(t, os.Chown(s.open(s.job(r.host+"/app:1")).File.Name(), 65534, 65534))
	if s.open(s.job(r.host + "/app:1")); r.count("/blobs/") != 4 {
		t.Errorf("another user's entry was used: %q", r.requests)
	}
	must(t, os.Chown(s.dir(), 65534, 65534))
	s.fails(s.job(r.host+"/app:1"), "belongs to user 65534")
	if ownsNearest(s.dir() + "/.cache/rowel") {
		t.Error("the default cache would be in another user's home directory")
	}
}

func TestDefaultCacheIsPrivate(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CACHE_HOME", "")
	s := newSite(t)
	s.CacheDir = ""
	s.cached()
	if info, err := os.Stat(home + "/.cache/rowel/images"); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", info, err)
	}
}

func TestFullDiskEvictsOrRefuses(t *testing.T) {
	testenv.Root(t, "mount a small file system")
	r := plainRegistry(t)
	for tag, size := range map[string]int{"a": 1500 << 10, "b": 1500 << 10, "large": 1950 << 10} {
		r.push(tag, noise(t, size))
	}
	s := newSite(t, r)
	if err := unix.Mount("tmpfs", s.CacheDir, "tmpfs", 0, "size=4m"); err != nil {
		testenv.Missing(t, "the permission to mount a tmpfs: %v", err)
	}
	defer unix.Unmount(s.CacheDir, unix.MNT_DETACH)
	for _, tag := range []string{"a", "b"} {
		must(t, s.open(s.job(r.host+"/app:"+tag)).Close())
	}
	if s.fails(s.job(r.host+"/app:large"), "no space left"); s.cached() != "b" {
		t.Errorf("the cache has %q", s.cached())
	}
}

func TestReserve(t *testing.T) {
	const size = 1000 << 30
	if healthy, full := reserveOf(size, size/10), reserveOf(size, size/100); healthy <= size/20 || full != 512<<20 {
		t.Errorf("%d with 10%% free, and %d with 1%%", healthy, full)
	}
}
