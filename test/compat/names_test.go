//go:build compat

package compat

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/test/testenv"
)

// namesInManual returns the matches of a regular expression in a release's README.md and docs.
func namesInManual(t *testing.T, release testenv.Version, pattern string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, name := range strings.Fields(run(t, release.Tree(t), "grep", "-rhoP", "--include=*.md", "-e", pattern, "README.md", "docs")) {
		names[name] = true
	}
	return names
}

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

// removedFlags are the flags of the last release's manual that went on purpose, with the reason. A key is "--flag" for
// every command, or "rowel COMMAND --flag".
var removedFlags = map[string]string{
	"--patience":            "the former spelling of --retry-timeout",
	"rowel simulate --gate": "the former spelling of --rule",
}

// TestCommandsAndFlags requires the last release's commands, and each flag that its manual shows.
func TestCommandsAndFlags(t *testing.T) {
	t.Parallel()
	release := testenv.LastRelease()
	released, current := releasedInventory(t, release), currentInventory(t)
	shown := namesInManual(t, release, `--[a-zA-Z][\w-]*`)
	keeps(t, "command", slices.Sorted(maps.Keys(released.Commands)), slices.Sorted(maps.Keys(current.Commands)))
	for path, options := range released.Commands {
		var flags []string
		for _, o := range options {
			if strings.HasSuffix(o.Type, ".refusedFlag") { // a Slurm option that the release rejects
				continue
			}
			o.Names = slices.DeleteFunc(o.Names, func(name string) bool {
				isRemoved := removedFlags["--"+name] != "" || removedFlags[path+" --"+name] != ""
				return isRemoved || (len(name) > 1 && !shown["--"+name])
			})
			if len(o.Names) == 0 {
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

// TestKeysOfEveryRelease requires that a key which this version lacks is retired: a file may have it, and gets a warning.
func TestKeysOfEveryRelease(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		released, current := releasedInventory(t, release).Keys, currentInventory(t).Keys
		if len(released) == 0 {
			t.Error("found no key in the release")
		}
		for _, key := range released {
			isBlock := slices.ContainsFunc(released, func(other string) bool { return strings.HasPrefix(other, key+".") })
			if !isBlock && !slices.Contains(current, key) {
				checkRetired(t, key)
			}
		}
	})
}

// retiredValues has a valid value of each retired key that is not a boolean, other than its default.
var retiredValues = map[string]string{"config.raft.log_store": `"raft-wal"`}

// checkRetired parses a file with one key, such as "spec.partition.jobs.recount_licenses".
func checkRetired(t *testing.T, key string) {
	t.Helper()
	names := strings.Split(key, ".")
	file, blocks, name := names[0], names[1:len(names)-1], names[len(names)-1]
	text := name + " = " + cmp.Or(retiredValues[key], "false") + "\n"
	for _, block := range slices.Backward(blocks) {
		if block == "partition" {
			block = `partition "main"`
		}
		text = block + " {\n" + text + "}\n"
	}

	var err error
	if file == "spec" {
		_, err = config.ParseSpec("spec.hcl", []byte(text))
	} else {
		_, err = config.Parse("config.hcl", []byte(text))
	}
	if err != nil {
		t.Errorf("key %q is no longer accepted: %v", key, err)
	} else if len(config.RetiredKeys(file+".hcl", []byte(text))) != 1 {
		t.Errorf("key %q has no effect, and no warning says so", key)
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
	keeps(t, "Slurm command", links(t, testenv.LastRelease().Binary(t)), links(t, testenv.Binary(t)))
}

// In every version, a test in core/controller compares the manual with the metrics that are served.
func TestMetricNamesAndTypes(t *testing.T) {
	t.Parallel()
	metrics := func(t *testing.T, tree string) []string {
		page, err := os.ReadFile(filepath.Join(tree, "docs", "reference", "metrics.md"))
		check(t, err)
		return regexp.MustCompile(`(?m)^\| rowel_[^|]+\| \w+`).FindAllString(string(page), -1)
	}
	keeps(t, "metric", metrics(t, testenv.LastRelease().Tree(t)), metrics(t, sourceTree(t)))
}
