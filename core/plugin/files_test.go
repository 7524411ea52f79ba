package plugin

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// granted opens a directory as a guest sees it.
func granted(t *testing.T, dir string, paths ...string) fs.FS {
	t.Helper()
	if len(paths) == 0 {
		paths = []string{dir}
	}
	var g grants
	t.Cleanup(g.close)
	for _, name := range paths {
		opened, err := openGrant(name, true)
		if err != nil {
			t.Fatal(err)
		}
		g.paths = append(g.paths, opened)
	}
	var meter fuelMeter
	meter.begin(context.Background(), Limits{Deadline: time.Minute})
	return publicFiles{dir: dir, grants: &g, fuel: &meter, deny: func(string) {}}
}

func TestSysfsGrants(t *testing.T) {
	if mtu, err := fs.ReadFile(granted(t, "/sys/class/net"), "lo/mtu"); err != nil || len(mtu) == 0 {
		t.Errorf("a file behind a class link: %q, %v", mtu, err)
	}
	if entries, err := fs.ReadDir(granted(t, "/sys/class/no-such-driver"), "."); err != nil || len(entries) > 0 {
		t.Errorf("a missing class: %v, %v", entries, err)
	}
}

func TestLinksLeadOnlyToGrantedPaths(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	if err := errors.Join(
		os.WriteFile(other+"/granted", nil, 0o644), os.WriteFile(other+"/sibling", nil, 0o644),
		os.Symlink(other, dir+"/link"), os.Symlink("/sys/kernel", dir+"/sys"),
	); err != nil {
		t.Fatal(err)
	}
	files := granted(t, dir, dir, other+"/granted", "/sys/class/net")
	for name, want := range map[string]error{
		"link/granted": nil, "absent": fs.ErrNotExist,
		"link/sibling": fs.ErrPermission, "link/absent": fs.ErrPermission, "link": fs.ErrPermission, "sys": fs.ErrPermission,
	} {
		if _, err := fs.Stat(files, name); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
	if _, err := fs.Stat(granted(t, other, other+"/granted"), "sibling"); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("the sibling of a granted file: %v", err)
	}
}

func TestGrantedDirectoryShowsWhatEverybodyMayRead(t *testing.T) {
	dir := t.TempDir()
	put := func(name string, mode fs.FileMode) {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(name), 0o600), os.Chmod(path, mode)); err != nil {
			t.Fatal(err)
		}
	}
	put("open", 0o644)
	put("secret", 0o640)
	put("below/open", 0o604)
	put("hidden/open", 0o644)
	if err := errors.Join(
		os.Chmod(filepath.Join(dir, "hidden"), 0o700),
		unix.Mkfifo(filepath.Join(dir, "pipe"), 0o666),
		os.Symlink("open", filepath.Join(dir, "within")),
		os.Symlink("/etc/passwd", filepath.Join(dir, "absolute")),
		os.Symlink("../../../../../../etc/passwd", filepath.Join(dir, "outside")),
	); err != nil {
		t.Fatal(err)
	}
	files := granted(t, dir)
	for name, shown := range map[string]bool{
		"open": true, "below/open": true, "within": true, "below": true, ".": true,
		"secret": false, "hidden/open": false, "pipe": false, "absolute": false, "outside": false, "../x": false,
	} {
		file, err := files.Open(name)
		if (err == nil) != shown {
			t.Errorf("%s: %v, want shown %v", name, err, shown)
		}
		if err == nil {
			_ = file.Close()
		}
	}
	if _, err := fs.ReadDir(files, "hidden"); err == nil {
		t.Error("a private directory was listed")
	}
}

func TestGrantOfProcGivesNoMemoryAndNoEnvironment(t *testing.T) {
	files := granted(t, "/proc")
	for _, name := range []string{"self/mem", "self/environ", "1/environ", "self/root/etc/passwd", "self/cwd", "kcore"} {
		if _, err := fs.ReadFile(files, name); err == nil {
			t.Errorf("/proc/%s was read", name)
		}
	}
	if load, err := fs.ReadFile(files, "loadavg"); err != nil || strings.Count(string(load), " ") != 4 {
		t.Errorf("/proc/loadavg: %q, %v", load, err)
	}
	if entries, err := fs.ReadDir(files, "self/net"); err != nil || len(entries) == 0 {
		t.Errorf("/proc/self/net has %d entries, %v", len(entries), err)
	}
}
