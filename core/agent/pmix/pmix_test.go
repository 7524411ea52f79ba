package pmix

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func executable(t *testing.T, name, body string) (dir, path string) {
	t.Helper()
	dir = t.TempDir()
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+body), 0o755); err != nil {
		t.Fatal(err)
	}
	return dir, path
}

func TestFindPrefersTheVariableToPATH(t *testing.T) {
	dir, onPath := executable(t, Program, "")
	_, named := executable(t, "other", "")
	for want, environment := range map[string][]string{
		onPath: {"PATH=" + dir},
		named:  {"PATH=" + dir, Variable + "=" + named},
		"":     {"PATH=" + dir, Variable + "=" + named + ".missing"},
	} {
		got, err := Find(t.Context(), environment, "")
		if got != want || (err == nil) != (want != "") || Available(environment) != (want != "") {
			t.Errorf("Find(%q) = %q, %v; want %q", environment, got, err, want)
		}
	}
}

func TestCacheIsPrivateAndReused(t *testing.T) {
	testenv.Slow(t)
	if _, err := findToolchain(t.Context(), os.Environ()); err != nil {
		testenv.Missing(t, "the PMIx helper's toolchain: %v", err)
	}
	cache, scratch := t.TempDir(), t.TempDir()
	find := func() (string, os.FileInfo) {
		t.Helper()
		path, err := cached(t.Context(), append(os.Environ(), "XDG_CACHE_HOME="+cache), scratch)
		if err != nil {
			t.Fatal(err)
		}
		info, _ := os.Stat(path)
		return path, info
	}
	path, built := find()
	out, err := exec.Command(path, "--version").Output()
	if !strings.HasPrefix(path, cache) || !strings.HasPrefix(string(out), "rowel-pmix protocol "+Protocol+",") {
		t.Fatalf("%s --version: %q, %v", path, out, err)
	}
	if _, again := find(); !os.SameFile(built, again) {
		t.Error("the helper was built twice")
	}
	if err := os.Chmod(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if path, _ := find(); !strings.HasPrefix(path, scratch) {
		t.Errorf("got %s from a directory that others can write to", path)
	}
}

func TestBuildReportsTheCompilersError(t *testing.T) {
	compiler, _ := executable(t, "cc", "echo pmix.h is missing; exit 1")
	query, _ := executable(t, "pkg-config", "echo -lpmix")
	dir := t.TempDir()
	err := Build(t.Context(), []string{"PATH=" + compiler + ":" + query}, filepath.Join(dir, Program))
	if left, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), "pmix.h is missing") || len(left) > 0 {
		t.Errorf("got %v and the files %v", err, left)
	}
}
