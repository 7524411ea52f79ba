package plugin

import (
	"bytes"
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"aead.dev/minisign"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// stampedAs returns a module whose manifest is its stamp.
func stampedAs(name string) []byte {
	manifest := `{"abi":1,"kind":"policy","name":"` + name + `","version":"1.0.0"}`
	a := minimal().set(abi.ExportDescribe, constI64(int64(abi.NewResult(1028, uint32(len(manifest))))))
	a.data = string(binary.LittleEndian.AppendUint32(nil, uint32(len(manifest)))) + manifest
	return a.bytes()
}

func TestModulesThatDifferInTheirStampShareTheirCode(t *testing.T) {
	dir := t.TempDir()
	host, err := Open(t.Context(), Config{CacheDir: dir})
	must(t, err)
	var plugins []*Plugin
	for _, name := range []string{"one", "two"} {
		p, err := host.Load(t.Context(), name, stampedAs(name), Limits{})
		must(t, err)
		if p.Manifest().Name != name {
			t.Errorf("%s describes itself as %s", name, p.Manifest().Name)
		}
		plugins = append(plugins, p)
	}
	cached, _ := os.ReadDir(dir)
	if plugins[0].engine.module != plugins[1].engine.module || len(cached) != 1 || !strings.HasPrefix(cached[0].Name(), SharedCodePrefix) {
		t.Errorf("each has its own code: the cache has %v", cached)
	}
	must(t, plugins[0].Close(t.Context()))
	plugins[1].Renew()
	must(t, plugins[1].Configure(t.Context(), Settings{}))
	must(t, plugins[1].Close(t.Context()))
	if len(host.shared.engines) > 0 {
		t.Error("the code outlives its plugins")
	}
}

func FuzzWithoutStamp(f *testing.F) {
	f.Add(minimal().bytes())
	f.Add(stampedAs("one"))
	f.Fuzz(func(t *testing.T, module []byte) {
		code, err := preflight(module)
		if err != nil {
			return
		}
		rest, stamp := withoutStamp(code)
		if _, err := preflight(rest); err != nil || !bytes.HasSuffix(code, stamp.data) || stamp.data == nil && !bytes.Equal(rest, code) {
			t.Errorf("%q became %q and %q: %v", code, rest, stamp.data, err)
		}
	})
}

func TestShippedModuleNeedsNoSignature(t *testing.T) {
	key, _, err := minisign.GenerateKey(nil)
	must(t, err)
	host, err := Open(t.Context(), Config{CacheDir: t.TempDir()})
	must(t, err)
	must(t, host.Verify(t.Context(), Trust{key}, Embedded(), ""))
	for name, module := range map[string][]byte{"changed": append(bytes.Clone(Embedded()), 0, 1, 0), "empty": nil, "own": minimal().bytes()} {
		if err := host.Verify(t.Context(), Trust{key}, module, ""); core.KindOf(err) != core.Denied {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHostKeepsOnlyTheLastSharedCode(t *testing.T) {
	host, err := Open(t.Context(), Config{KeepSharedCode: true})
	must(t, err)
	for _, module := range [][]byte{stampedAs("one"), stampedAs("two"), stampedAs("with-other-code"), minimal().bytes()} {
		p, err := host.Load(t.Context(), "a", module, Limits{})
		must(t, err)
		must(t, p.Close(t.Context()))
		if len(host.shared.engines) != 1 {
			t.Errorf("it keeps %d engines", len(host.shared.engines))
		}
	}
}
