package scaffold

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/test/testenv"
)

var kinds = core.PluginKinds()

// offline runs Go so that it can fetch nothing. With -trimpath the build cache applies in a new directory.
func offline(t *testing.T, dir string, args ...string) {
	t.Helper()
	run := exec.Command("go", args...)
	run.Dir, run.Env = dir, append(os.Environ(), "GOPROXY=off", "GOFLAGS=-trimpath", "GOWORK=off")
	if said, err := run.CombinedOutput(); err != nil {
		t.Fatalf("go %v: %v\n%s", args, err, said)
	}
}

func TestNewModuleBuildsAndItsTestPassesWithNothingFetched(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOFLAGS", "")
	for _, kind := range kinds {
		for name, checkout := range map[string]string{"copy": "", "checkout": "../.."} {
			t.Run(string(kind)+" on a "+name+" of the SDK", func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "mine")
				if err := New(dir, Module{Kind: kind, Name: "mine", SDK: checkout}); err != nil {
					t.Fatal(err)
				}
				offline(t, dir, "vet", ".")
				offline(t, dir, "test", "-count=1", "-vet=off", ".")
				var said bytes.Buffer
				built, err := Build(t.Context(), dir, filepath.Join(dir, "mine.wasm"), &said)
				if err != nil {
					t.Fatalf("%v\n%s", err, &said)
				}
				if built.Bytes < 1<<20 || built.Bytes > 4<<20 || len(built.SHA256) != 64 || !strings.HasPrefix(built.Go, "go1.") {
					t.Errorf("built %+v", built)
				}
			})
		}
	}
}

func TestNewModuleIsFormatted(t *testing.T) {
	for _, kind := range kinds {
		files, err := (&Module{Kind: kind, Name: "mine"}).render()
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range files {
			if !strings.HasSuffix(name, ".go") {
				continue
			}
			format := exec.Command("gofmt", "-d")
			format.Stdin = bytes.NewReader(text)
			if diff, err := format.CombinedOutput(); err != nil || len(diff) > 0 {
				t.Errorf("%s of a %s: %v\n%s", name, kind, err, diff)
			}
		}
	}
}

func TestNewRefusesWhatWouldNotBeAPlugin(t *testing.T) {
	full := t.TempDir()
	if err := os.WriteFile(filepath.Join(full, "here"), nil, 0o666); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		dir    string
		module Module
		kind   core.Kind
		says   string
	}{
		{"x", Module{Kind: "plugin", Name: "mine"}, core.Invalid, "use rule, policy, check, admission or automation"},
		{"x", Module{Kind: core.PluginPolicy, Name: "Mine"}, core.Invalid, "lower-case letters"},
		{"x", Module{Kind: core.PluginPolicy, Name: "mine", SDK: full}, core.Invalid, "not a Rowel checkout"},
		{full, Module{Kind: core.PluginPolicy, Name: "mine"}, core.Conflict, "is not empty"},
	} {
		err := New(test.dir, test.module)
		if core.KindOf(err) != test.kind || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%+v: got %v, want %q", test.module, err, test.says)
		}
		if _, err := os.Stat("x"); err == nil {
			t.Fatalf("%+v: it left something behind", test.module)
		}
	}
}

func TestBuildSaysWhatTheCompilerSays(t *testing.T) {
	dir := t.TempDir()
	_, err := Build(t.Context(), dir, "x.wasm", os.Stderr)
	if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "no Go files") {
		t.Errorf("got %v", err)
	}
	for name, text := range map[string]string{"go.mod": "module m\n", "main.go": "package main\nfunc main() { wrong() }\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	var said bytes.Buffer
	_, err = Build(t.Context(), dir, filepath.Join(dir, "x.wasm"), &said)
	if core.KindOf(err) != core.Invalid || !strings.Contains(said.String(), "undefined: wrong") {
		t.Errorf("got %v and\n%s", err, &said)
	}
}

func TestGoIsFoundWhereItsInstallerPutIt(t *testing.T) {
	root := t.TempDir()
	t.Setenv("PATH", t.TempDir())
	t.Setenv("GOROOT", root)
	tool := filepath.Join(root, "bin", "go")
	if err := os.Mkdir(filepath.Dir(tool), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(tool, nil, 0o777); err != nil {
		t.Fatal(err)
	}
	if got, err := findGo(); err != nil || got != tool {
		t.Errorf("got %q, %v", got, err)
	}
}

// A new package of the SDK must be in what modules get.
func TestSourceIsTheWholeSDK(t *testing.T) {
	var want, got []string
	err := filepath.WalkDir("../../sdk", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(file, ".go") {
			relative, _ := filepath.Rel("../../sdk", file)
			want = append(want, relative)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	err = fs.WalkDir(sdk.Source, ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			got = append(got, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSDKAsksForThatGo(t *testing.T) {
	text, err := os.ReadFile("../../go.mod")
	if err != nil || !strings.Contains(string(text), "\ngo "+goVersion+"\n") {
		t.Errorf("go.mod does not ask for go %s, %v", goVersion, err)
	}
}
