//go:build compat

package compat

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// keeps reports the released names that are no longer current.
func keeps(t *testing.T, kind string, released, current []string) {
	t.Helper()
	t.Logf("%s: %d released", kind, len(released))
	if len(released) == 0 {
		t.Errorf("found no %s in the release", kind)
	}
	for _, name := range released {
		if !slices.Contains(current, name) {
			t.Errorf("%s %q was removed", kind, name)
		}
	}
}

func TestCommandsFlagsAndKeys(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, testCommandsFlagsAndKeys)
}

func testCommandsFlagsAndKeys(t *testing.T, release testenv.Version) {
	released := releasedInventory(t, release)
	current := currentInventory(t)
	keeps(t, "key", released.Keys, current.Keys)
	keeps(t, "command", slices.Sorted(maps.Keys(released.Commands)), slices.Sorted(maps.Keys(current.Commands)))
	for path, options := range released.Commands {
		var flags []string
		for _, o := range options {
			if strings.HasSuffix(o.Type, ".refusedFlag") { // a Slurm option that the release rejects
				continue
			}
			if !slices.ContainsFunc(current.Commands[path], o.keptBy) {
				t.Errorf("%s: flag %q (takes a value: %v) was removed or changed", path, o.Names, o.TakesValue)
			}
			if flags = append(flags, "--"+o.Names[0]); o.TakesValue {
				flags[len(flags)-1] += "=1"
			}
			if strings.HasSuffix(o.Type, ".optionalValueFlag") {
				parses(t, path, "--"+o.Names[0])
			}
		}
		if len(flags) > 0 {
			parses(t, path, flags...)
		}
	}
}

// keptBy reports whether one current option has all of o's names, and takes a value if o does. A switch may gain an
// optional value, which never consumes the next word.
func (o option) keptBy(current option) bool {
	missing := func(name string) bool { return !slices.Contains(current.Names, name) }
	optional := strings.HasSuffix(current.Type, ".optionalValueFlag")
	return (o.TakesValue == current.TakesValue || optional) && !slices.ContainsFunc(o.Names, missing)
}

// parses checks that the parser accepts the flags. With --help it reads them all and runs nothing.
func parses(t *testing.T, path string, flags ...string) {
	t.Helper()
	args := slices.Concat([]string{"--help"}, strings.Fields(path)[1:], flags)
	if _, err := output(exec.Command(testenv.Binary(t), args...)); err != nil {
		t.Error(err)
	}
}

func TestSlurmLinks(t *testing.T) {
	t.Parallel()
	links := func(t *testing.T, binary string) []string {
		dir := t.TempDir()
		run(t, dir, binary, "slurm-links", dir)
		names, err := fs.Glob(os.DirFS(dir), "*")
		check(t, err)
		return names
	}
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		keeps(t, "Slurm command", links(t, release.Binary(t)), links(t, testenv.Binary(t)))
	})
}

// In every version, a test in core/controller compares the manual with the metrics that are served.
func TestMetricNamesAndTypes(t *testing.T) {
	t.Parallel()
	metrics := func(t *testing.T, tree string) []string {
		page, err := os.ReadFile(filepath.Join(tree, "docs", "reference", "metrics.md"))
		if os.IsNotExist(err) { // up to 0.4.0
			page, err = os.ReadFile(filepath.Join(tree, "docs", "metrics.md"))
		}
		check(t, err)
		return regexp.MustCompile(`(?m)^\| rowel_[^|]+\| \w+`).FindAllString(string(page), -1)
	}
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		keeps(t, "metric", metrics(t, release.Tree(t)), metrics(t, sourceTree(t)))
	})
}
