package plugin

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestPrebuiltModulesMustMatchTheirChecksums(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"limits", "fifo", "disk"} {
		must(t, os.WriteFile(filepath.Join(dir, name+".wasm"), []byte(name), 0o600))
	}
	builtFrom := func(source []byte) fs.FS {
		return fstest.MapFS{
			"embedded/backfill.wasm": {Data: []byte("backfill")},
			"embedded/SHA256SUMS": {Data: fmt.Appendf(nil,
				"%x  sdk/policy.go\n%x  bin/plugins/limits.wasm\n00  bin/plugins/fifo.wasm\n",
				sha256.Sum256(source), sha256.Sum256([]byte("limits")))},
		}
	}
	for name, want := range map[string]string{"backfill": "backfill", "limits": "limits", "fifo": "", "disk": ""} {
		if got := findPrebuilt(builtFrom(shippedSources()["sdk/policy.go"]), []string{dir}, name); string(got) != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
		if got := findPrebuilt(builtFrom([]byte("older")), []string{dir}, name); got != nil {
			t.Errorf("%s: a module of other sources is used", name)
		}
	}
}

func TestEveryPluginSourceIsEmbedded(t *testing.T) {
	must(t, fs.WalkDir(os.DirFS("../.."), "plugins", func(name string, _ fs.DirEntry, err error) error {
		needed := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && name != "plugins/source.go"
		if needed && shippedSources()[name] == nil {
			t.Errorf("%s is missing: add its directory to plugins/source.go", name)
		}
		return err
	}))
}

func TestEmbeddedSourcesBuildTheBytesOfACheckoutWhateverTheGoSettings(t *testing.T) {
	testenv.Slow(t)
	want := testguest.Module(t, "plugins/admission/limits")
	for name, value := range map[string]string{
		"GOFLAGS": "-mod=vendor -race", "GOWORK": "/missing/go.work", "GOOS": "plan9", "GOARCH": "386",
		"GOTOOLCHAIN": "go1.99.0", "GO111MODULE": "off", "GOEXPERIMENT": "unknown", "CGO_ENABLED": "1",
	} {
		t.Setenv(name, value)
	}
	builder := Shipped{}.builder()
	builder.CacheDirs = nil
	got, err := builder.Build(t.Context(), shippedPackages()["limits"])
	must(t, err)
	if !bytes.Equal(got, want) {
		t.Error("the modules differ: check that plugins/guest.mod agrees with go.mod")
	}
}

func TestUnknownShippedNameListsTheKnownOnes(t *testing.T) {
	for _, name := range []string{"limit", "", "../policy/fifo", "*"} {
		_, err := Shipped{}.Module(t.Context(), name)
		if core.KindOf(err) != core.NotFound || !strings.Contains(err.Error(), "limits, load") {
			t.Errorf("%q: got %v", name, err)
		}
	}
}
