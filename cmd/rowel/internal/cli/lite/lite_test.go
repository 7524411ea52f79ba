package lite

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// install copies the test binary, which stands in for rowel-lite, and returns the copy with its build ID.
func install(t *testing.T) (path, id string, info os.FileInfo) {
	t.Helper()
	path = filepath.Join(t.TempDir(), Name)
	must(t, exec.Command("install", os.Args[0], path).Run())
	out, err := exec.Command("go", "run", "cmd/buildid", path).Output()
	must(t, err)
	info, err = os.Stat(path)
	must(t, err)
	return path, strings.TrimSpace(string(out)), info
}

func TestOpenRefusesOtherFiles(t *testing.T) {
	path, id, own := install(t)
	if open(path, own, id+"x") != nil || open(path, own, "") != nil || open(path+"x", own, id) != nil {
		t.Error("accepted another build, an unknown build or a missing file")
	}
	for _, mode := range []os.FileMode{0o757, 0o775, 0o700} {
		must(t, os.Chmod(path, mode))
		if open(path, own, id) != nil {
			t.Errorf("accepted mode %o", mode)
		}
	}
}

func TestPinnedPathAcrossUpgrades(t *testing.T) {
	path, id, own := install(t)
	program := open(path, own, id)
	if program == nil {
		t.Fatal("refused the same build")
	}
	defer program.Close()
	must(t, os.Rename(path, path+".old"))
	must(t, os.WriteFile(path, []byte("#!/bin/sh\nexit 1\n"), 0o755))
	must(t, exec.Command(program.PinnedPath(), "-test.run=^$").Run())

	must(t, os.WriteFile(path+".old", []byte("overwritten"), 0o755))
	if got := program.PinnedPath(); got != "" {
		t.Errorf("got %s for a file that was overwritten in place", got)
	}
}

func TestSameRelease(t *testing.T) {
	build := func(path, version, cgo string) *debug.BuildInfo {
		settings := []debug.BuildSetting{{Key: "CGO_ENABLED", Value: cgo}}
		return &debug.BuildInfo{Path: path, Main: debug.Module{Version: version}, Settings: settings}
	}
	for _, c := range []struct {
		own, other, cgo string
		want            bool
	}{
		{"v0.2.0", "v0.2.0", "1", true},
		{"v0.2.0", "v0.2.1", "1", false},
		{"v0.2.0", "v0.2.0", "0", false},
		{"v0.2.0+dirty", "v0.2.0+dirty", "1", false},
		{"(devel)", "(devel)", "1", false},
	} {
		if got := sameRelease(build("rowel", c.own, "1"), build("rowel/"+Name, c.other, c.cgo)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
