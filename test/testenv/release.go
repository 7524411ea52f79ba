package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Version is a released version of Rowel.
type Version struct {
	Name   string
	Commit string
	Level  int // feature level
}

// Releases returns every release, the oldest first. This version reads the data of each.
func Releases() []Version {
	return []Version{
		{"0.1.0", "bc0144384a278b0bfe2d71ef56424c2c2640550c", 3},
		{"0.2.0", "652c449b85086a505edf1d252088f79c00b2072c", 4},
		{"0.3.0", "e92d4ba42cb5ed01a004f513e40d33cb7ec146b3", 5},
		{"0.4.0", "d0dd5938bf6cbf3c3f2c36b0760fb884247a431a", 6},
		{"0.5.0", "701d224e5aa350cad16949032e14ef30fd326f17", 7},
		{"0.6.0", "af56a42239a0a18e8796b96e04a2ddbe54fcfb56", 8},
		{"0.7.0", "5978dc15ec6c1eb7040cb6577584ba7bcc4720d1", 9},
	}
}

// LastRelease returns the only release whose programs this version serves.
func LastRelease() Version {
	all := Releases()
	return all[len(all)-1]
}

// EachRelease runs a parallel subtest for each release.
func EachRelease(t *testing.T, test func(*testing.T, Version)) {
	for _, release := range Releases() {
		t.Run(release.Name, func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

// exportRelease is a shell script with the arguments commit and directory. The marker file is written last, so that
// an interrupted export starts again.
const exportRelease = `set -e
test -e "$2/.complete" && exit
rm -rf "$2"
mkdir "$2"
git archive "$1" | tar -x -C "$2"
cd "$2"
GOFLAGS= make -s core/plugin/embedded/backfill.wasm
go build -buildvcs=false -o bin/rowel ./cmd/rowel
touch .complete`

// Tree returns the source tree of the release, ready to compile. It is exported from the git history once and cached.
// Callers must not change its sources.
func (v Version) Tree(t testing.TB) string {
	t.Helper()
	root, err := SourceDir()
	if err != nil {
		t.Fatal(err)
	}
	if exec.Command("git", "-C", root, "cat-file", "-e", v.Commit+"^{tree}").Run() != nil {
		Missing(t, "a git clone with the history back to release %s, %.7s", v.Name, v.Commit)
	}
	cache, err := CacheDir()
	if err != nil {
		t.Fatal(err)
	}
	tree := filepath.Join(cache, v.directory())
	unlock, err := Lock(tree)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	export := exec.Command("sh", "-c", exportRelease, "sh", v.Commit, tree)
	export.Dir, export.Env = root, append(os.Environ(), "MAKEFLAGS=")
	if out, err := export.CombinedOutput(); err != nil {
		t.Fatalf("build release %s: %v\n%s", v.Name, err, out)
	}
	return tree
}

func (v Version) directory() string { return "release-" + v.Commit[:7] }

// Binary returns the rowel binary of the release.
func (v Version) Binary(t testing.TB) string {
	t.Helper()
	return filepath.Join(v.Tree(t), "bin", "rowel")
}
