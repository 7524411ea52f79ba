package scaffold

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func writeTree(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := writeFiles(dir, map[string][]byte{name: []byte(text)}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPluginTakesADependencyAndKeepsItOverAnUpdate(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "mine")
	if err := New(dir, Module{Kind: core.PluginAdmission, Name: "mine"}); err != nil {
		t.Fatal(err)
	}
	writeTree(t, root, map[string]string{
		"lib/go.mod": "module example.org/lib\n", "lib/lib.go": "package lib\n",
		"mine/use.go": "package main\nimport _ \"example.org/lib\"\n",
	})
	offline(t, dir, "mod", "edit", "-replace", "example.org/lib=../lib")
	offline(t, dir, "get", "example.org/lib")
	offline(t, dir, "mod", "tidy")
	offline(t, dir, "mod", "vendor")
	writeTree(t, dir, map[string]string{sdkDir + "/sdk/removed.go": "package stale\n"})
	if next, err := UpdateSDK(dir); next != "go mod vendor" || err != nil {
		t.Fatalf("got %q, %v", next, err)
	}
	offline(t, dir, "mod", "vendor")
	offline(t, dir, "list", "-deps", ".")
}

func TestUpdateRaisesOnlyAnOlderVersionOfGo(t *testing.T) {
	const needed = "go " + goVersion + "\n"
	for before, want := range map[string]string{
		"go 1.26.0\n":                        needed,
		"go 1.26.0\n\ntoolchain go1.26.10\n": needed,
		"go 1.26.0\n\ntoolchain go1.99.1\n":  needed + "\ntoolchain go1.99.1\n",
		"go 1.99.0\n":                        "go 1.99.0\n",
	} {
		got, err := raiseGoVersion("go.mod", []byte("module m\n\n"+before))
		if string(got) != "module m\n\n"+want || err != nil {
			t.Errorf("%q: got %q, %v", before, got, err)
		}
	}
}

func TestUpdateLeavesOtherModulesAlone(t *testing.T) {
	for goMod, want := range map[string]string{
		"module m\nrequire " + sdkModule + " v0.1.0\n":        "go get",
		"module m\nreplace " + sdkModule + " => /src/rowel\n": "takes the SDK from /src/rowel",
		"module m\nnonsense\n":                                "go.mod:2",
	} {
		dir := t.TempDir()
		writeTree(t, dir, map[string]string{"go.mod": goMod})
		_, err := UpdateSDK(dir)
		if entries, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), want) || len(entries) != 1 {
			t.Errorf("%q: got %v and %v, want %q", goMod, err, entries, want)
		}
	}
}
