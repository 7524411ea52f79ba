package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Release is the commit of the last release, 0.1.0.
const Release = "bc0144384a278b0bfe2d71ef56424c2c2640550c"

// exportRelease is a shell script with the arguments commit and directory. The marker file is written last, so that
// an interrupted export starts again.
const exportRelease = `set -e
test -e "$2/.complete" && exit
rm -rf "$2"
mkdir "$2"
git archive "$1" | tar -x -C "$2"
cd "$2"
make -s core/plugin/embedded/backfill.wasm
go build -buildvcs=false -o bin/rowel ./cmd/rowel
touch .complete`

// ReleaseTree returns the source tree of the last release, ready to compile. It is exported from the git history once
// and cached. Callers must not change its sources.
func ReleaseTree(t testing.TB) string {
	t.Helper()
	root, err := SourceDir()
	if err != nil {
		t.Fatal(err)
	}
	if exec.Command("git", "-C", root, "cat-file", "-e", Release+"^{tree}").Run() != nil {
		Missing(t, "a git clone with the history back to the last release, %.7s", Release)
	}
	cache, err := CacheDir()
	if err != nil {
		t.Fatal(err)
	}
	tree := filepath.Join(cache, "release-"+Release[:7])
	unlock, err := Lock(tree)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	export := exec.Command("sh", "-c", exportRelease, "sh", Release, tree)
	export.Dir, export.Env = root, append(os.Environ(), "MAKEFLAGS=")
	if out, err := export.CombinedOutput(); err != nil {
		t.Fatalf("build the last release: %v\n%s", err, out)
	}
	return tree
}

// ReleaseBinary returns the rowel binary of the last release.
func ReleaseBinary(t testing.TB) string {
	t.Helper()
	return filepath.Join(ReleaseTree(t), "bin", "rowel")
}
