package guestbuild

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newBuilder(t *testing.T) Builder {
	return Builder{
		Files:     map[string][]byte{"go.mod": []byte("module m\ngo 1.26.0\n"), "p/main.go": []byte("package main")},
		CacheDirs: []string{filepath.Join(t.TempDir(), "cache")},
	}
}

// fakeGo is a go command whose builds all give different modules.
func fakeGo(version string) string {
	return `if [ "$1" = env ]; then echo '{"GOVERSION":"` + version + `","GOMODCACHE":"'$GOMODCACHE'"}'; exit; fi
while [ "$1" != -o ]; do shift; done
echo "` + version + ` $GOTMPDIR GOCACHE=$GOCACHE" >"$2"`
}

func writeScript(t *testing.T, file, script string) {
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

// useGo makes a shell script the only go command on PATH. With an empty script there is none.
func useGo(t *testing.T, script string) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if script != "" {
		writeScript(t, filepath.Join(dir, "go"), script)
	}
}

func build(t *testing.T, b Builder) string {
	t.Helper()
	module, err := b.Build(t.Context(), "p")
	must(t, err)
	return string(module)
}

func TestCacheHitsAndMisses(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*testing.T, Builder)
		hit    bool
	}{
		"no change":      {func(*testing.T, Builder) {}, true},
		"Go removed":     {func(t *testing.T, _ Builder) { useGo(t, "") }, true},
		"Go upgraded":    {func(t *testing.T, _ Builder) { useGo(t, fakeGo("go1.26.10 (Red Hat)")) }, false},
		"source changed": {func(_ *testing.T, b Builder) { b.Files["p/main.go"] = []byte("package mein") }, false},
		"world-writable": {func(t *testing.T, b Builder) { must(t, os.Chmod(b.CacheDirs[0], 0o777)) }, false},
		"corrupt": {func(t *testing.T, b Builder) {
			files, _ := filepath.Glob(b.CacheDirs[0] + "/*.wasm")
			must(t, os.Truncate(files[0], 3))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			useGo(t, fakeGo("go1.26.1"))
			b := newBuilder(t)
			first := build(t, b)
			test.change(t, b)
			cached, second := b.Cached(t.Context(), "p"), build(t, b)
			if (cached != nil) != test.hit || (second == first) != test.hit || !strings.Contains(second, "GOCACHE") {
				t.Errorf("first %q, cached %q, second %q; want a cache hit: %v", first, cached, second, test.hit)
			}
		})
	}
}

func TestUnusableCacheFallsBackToTheNext(t *testing.T) {
	useGo(t, fakeGo("go1.26.1"))
	b := newBuilder(t)
	b.CacheDirs = []string{filepath.Join(os.DevNull, "cache"), b.CacheDirs[0]}
	if module := build(t, b); !strings.Contains(module, "GOCACHE="+b.CacheDirs[1]) || module != build(t, b) {
		t.Errorf("the module or Go's build cache is not in the second directory: %q", module)
	}
}

func TestConcurrentBuildsLeaveABoundedCache(t *testing.T) {
	useGo(t, fakeGo("go1.26.1"))
	b := newBuilder(t)
	for i := range maxEntries {
		old := filepath.Join(b.CacheDirs[0], fmt.Sprint(i, ".wasm"))
		writeScript(t, old, "")
		must(t, os.Chtimes(old, time.Time{}, time.Now().Add(-time.Hour)))
	}
	var builds sync.WaitGroup
	for range 8 {
		builds.Go(func() {
			if module, err := b.Build(t.Context(), "p"); err != nil || !bytes.HasSuffix(module, []byte("go-build\n")) {
				t.Errorf("got %q, %v", module, err)
			}
		})
	}
	builds.Wait()
	if entries, _ := os.ReadDir(b.CacheDirs[0]); len(entries) != maxEntries || b.Cached(t.Context(), "p") == nil {
		t.Errorf("the cache has %d entries, want %d including the new module", len(entries), maxEntries)
	}
}

func TestUnusableGoIsExplained(t *testing.T) {
	t.Setenv("GOMODCACHE", t.TempDir())
	for script, want := range map[string]string{
		"":                             "go command not found: put Go 1.26.0 or newer",
		fakeGo("go1.21.5"):             "is too old (go1.21.5): put Go 1.26.0 or newer",
		"echo no GOROOT >&2; exit 2":   "exit status 2 (no GOROOT): put Go",
		"echo hello":                   "reports no Go version",
		fakeGo("go1.27rc1") + ";false": "build: exit status 1",
	} {
		useGo(t, script)
		if _, err := newBuilder(t).Build(t.Context(), "p"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOldGoUsesTheToolchainThatItDownloaded(t *testing.T) {
	modules := t.TempDir()
	t.Setenv("GOMODCACHE", modules)
	useGo(t, fakeGo("go1.22.0"))
	writeScript(t, downloadedGo(modules), fakeGo("go1.26.3"))
	if module := build(t, newBuilder(t)); !strings.HasPrefix(module, "go1.26.3") {
		t.Errorf("built %q", module)
	}
}

func TestHangingGoEndsWithTheContext(t *testing.T) {
	useGo(t, testenv.Program(t, "sleep", "coreutils")+" 600")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := newBuilder(t).Build(ctx, "p"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestThirdPartyModuleComesFromTheModuleCache(t *testing.T) {
	testenv.Slow(t)
	goMod, err := os.ReadFile("../../../../go.mod")
	must(t, err)
	b := newBuilder(t)
	b.Files["go.sum"], err = os.ReadFile("../../../../go.sum")
	must(t, err)
	b.Files["go.mod"] = fmt.Appendf(b.Files["go.mod"], "require %s\n", regexp.MustCompile(`golang.org/x/sys \S+`).Find(goMod))
	b.Files["p/main.go"] = []byte(`package main; import "golang.org/x/sys/cpu"; func main() { println(cpu.IsBigEndian) }`)
	if module := build(t, b); !strings.HasPrefix(module, "\x00asm") {
		t.Errorf("built %.20q", module)
	}
}
