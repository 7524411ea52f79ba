package scaffold

import (
	"bytes"
	"flag"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/plugins"
	"github.com/rowelhq/rowel/test/testenv"
)

var everyCopy = flag.Bool("every-copy", false, "build and test a copy of every shipped plugin, not only of some")

func shippedNames(t *testing.T) (names []string) {
	mains, err := fs.Glob(plugins.Source, "*/*/main.go")
	if err != nil || len(mains) == 0 {
		t.Fatalf("no shipped plugins: %v", err)
	}
	for _, main := range mains {
		names = append(names, path.Base(path.Dir(main)))
	}
	return names
}

// A shipped plugin and its tests can import only the standard library, the SDK, plugins/ and what guest.mod lists.
func TestCopyOfEachShippedPluginIsSelfContained(t *testing.T) {
	for _, name := range shippedNames(t) {
		m := Module{Name: "mine", From: name}
		origin, err := m.findOrigin()
		if err != nil {
			t.Fatal(err)
		}
		files, err := m.copyShipped(origin)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(files["main.go"], []byte(`Name: "mine", Version: "0.1.0"`)) || bytes.Contains(files["main.go"], []byte(`"plugin:`+name)) {
			t.Errorf("the copy of %s keeps its name", name)
		}
		mod, err := modfile.Parse("go.mod", files["go.mod"], nil)
		if err != nil {
			t.Fatal(err)
		}
		provided := func(imported string) bool {
			found := !strings.Contains(imported, ".")
			for _, r := range mod.Require {
				found = found || strings.HasPrefix(imported, strings.Replace(r.Mod.Path, sdkModule, sdkModule+"/sdk", 1))
			}
			for file := range files {
				found = found || imported == "example.org/mine/"+path.Dir(file)
			}
			return found
		}
		for file, text := range files {
			if !strings.HasSuffix(file, ".go") {
				continue
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range parsed.Imports {
				if imported, _ := strconv.Unquote(spec.Path.Value); !provided(imported) {
					t.Errorf("%s of %s imports %s, which its copy lacks", file, name, imported)
				}
			}
		}
	}
}

func TestCopyOfAShippedPluginBuildsAndPassesItsTests(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOFLAGS", "")
	names := []string{"limits", "lua"}
	if *everyCopy {
		names = shippedNames(t)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "mine")
			if err := New(dir, Module{Name: "mine", From: name}); err != nil {
				t.Fatal(err)
			}
			offline(t, dir, "test", "-vet=off", "./...")
			var said bytes.Buffer
			if _, err := Build(t.Context(), dir, filepath.Join(dir, "mine.wasm"), &said); err != nil {
				t.Fatalf("%v\n%s", err, &said)
			}
		})
	}
}

func TestNewRefusesAnInvalidOrigin(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mine")
	for says, m := range map[string]Module{
		"the shipped plugins are backfill, ": {Name: "mine", From: "limit"},
		"is of kind admission":               {Name: "mine", From: "limits", Kind: core.PluginPolicy},
		"is the name of a shipped plugin":    {Name: "disk", From: "limits"},
		"omit --lang":                        {Name: "mine", From: "limits", Language: "rust"},
	} {
		if err := New(dir, m); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), says) {
			t.Errorf("%+v: got %v, want %q", m, err, says)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Fatalf("%+v: it created the directory", m)
		}
	}
}
