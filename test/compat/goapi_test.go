//go:build compat

package compat

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"github.com/rowelhq/rowel/test/testenv"
)

const module = "github.com/rowelhq/rowel"

// allowedChanges matches the changes that apidiff calls incompatible, but that are the purpose of the name.
var allowedChanges = regexp.MustCompile(`^Rowel/(core/wire\.FeatureLevel|sdk/abi\.Minor): value changed`)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		dirs, env []string
	}{
		{"both modules", []string{".", "kubernetes"}, nil},
		{"SDK for WebAssembly", []string{"sdk"}, []string{"GOFLAGS=-trimpath", "GOOS=wasip1", "GOARCH=wasm"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			current := loadAPI(t, sourceTree(t), tc.dirs, tc.env...)
			for _, release := range testenv.Releases() { // in sequence, so that shared packages are compiled once
				for _, change := range incompatibleChanges(loadAPI(t, release.Tree(t), tc.dirs, tc.env...), current) {
					if !allowedChanges.MatchString(change) {
						t.Errorf("since %s: %s", release.Name, change)
					}
				}
			}
		})
	}
}

func TestClientBuildsForMacOS(t *testing.T) {
	t.Parallel()
	run(t, sourceTree(t), "env", "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=0",
		"go", "build", "-gcflags=all=-l -dwarf=false", "./core/api/client")
}

func incompatibleChanges(released, current *types.Package) (messages []string) {
	for _, change := range apidiff.Changes(released, current).Changes {
		if !change.Compatible {
			messages = append(messages, change.Message)
		}
	}
	return messages
}

// loadAPI returns the public packages below dirs as one package, with names such as "Rowel/core/api.Client".
//
// apidiff compares the types of other packages by name only. It would report every type that moved behind an alias,
// and check none of its fields and methods. Within one package it follows aliases and compares both.
func loadAPI(t *testing.T, tree string, dirs []string, env ...string) *types.Package {
	t.Helper()
	const format = "{{.ImportPath}}\t{{.Name}}\t{{.Export}}"
	list := []string{"go", "list", "-buildvcs=false", "-export", "-deps", "-f", format, "./..."}
	exports := map[string]string{}
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	public := map[*types.Package]bool{}
	var listing strings.Builder
	for _, dir := range dirs {
		workspace := "off"
		if dir == "kubernetes" { // see kubernetes/test/go.work
			workspace = writeFile(t, t.TempDir(), "go.work", fmt.Sprintf("go 1.26.0\nuse %q\nuse %q\n", tree, filepath.Join(tree, dir)))
		}
		listing.WriteString(run(t, filepath.Join(tree, dir), slices.Concat([]string{"env", "GOWORK=" + workspace}, env, list)...))
	}
	for line := range strings.Lines(listing.String()) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		path, name, export := fields[0], fields[1], fields[2]
		if !strings.HasPrefix(path, module+"/") || name == "main" || export == "" {
			continue
		}
		exports[path] = export
		pkg, err := imports.Import(path)
		check(t, err)
		public[pkg] = !strings.Contains(path+"/", "/internal/")
	}
	merged := types.NewPackage(module, "rowel")
	for pkg, isPublic := range public {
		for _, name := range pkg.Scope().Names() {
			object, path := pkg.Scope().Lookup(name), strings.TrimPrefix(pkg.Path(), module)+"."+name
			if isPublic && object.Exported() {
				merged.Scope().Insert(moveObject(object, merged, "Rowel"+path))
			} else {
				moveObject(object, merged, "rowel"+path) // unexported, so it counts only where the API exposes it
			}
		}
	}
	if merged.Scope().Len() == 0 {
		t.Fatalf("no exported names in %s", tree)
	}
	return merged
}

// moveObject returns a package-level object as a member of another package, under a new name.
func moveObject(object types.Object, to *types.Package, name string) types.Object {
	switch o := object.(type) {
	case *types.TypeName:
		*o = *types.NewTypeName(o.Pos(), to, name, o.Type()) // in place, because its type points back to it
		return o
	case *types.Const:
		return types.NewConst(o.Pos(), to, name, o.Type(), o.Val())
	case *types.Func:
		return types.NewFunc(o.Pos(), to, name, o.Signature())
	default:
		return types.NewVar(o.Pos(), to, name, o.Type())
	}
}

func TestMovedTypesAreComparedThroughTheirAliases(t *testing.T) {
	t.Parallel()
	load := func(a, b, moved string) *types.Package {
		dir := t.TempDir()
		writeFile(t, dir, "go.mod", "module "+module+"\ngo 1.26\n")
		writeFile(t, dir, "a/a.go", "package a;"+a)
		writeFile(t, dir, "b/b.go", "package b;"+b)
		writeFile(t, dir, "internal/m/m.go", "package m;"+moved)
		return loadAPI(t, dir, []string{"."})
	}
	const (
		original = "type T struct{ F int }; func (T) M(int) {}"
		moved    = "type U struct{ F int }; func (U) M(int) {}"
		imports  = `import "` + module + `/internal/m";`
		alias    = imports + "type T = m.U"
	)
	released := load(original, `import "`+module+`/a"; func Use(a.T) {}`, "func Private() {}")
	for _, tc := range []struct{ name, a, moved, want string }{
		{"moved and renamed", alias, moved, ""},
		{"no alias", "", moved, "a.T: removed"},
		{"copied", original, moved, "b.Use: changed"},
		{"field removed", alias, "type U struct{}; func (U) M(int) {}", "T.F: removed"},
		{"method removed", alias, "type U struct{ F int }", "T.M: removed"},
		{"method changed", alias, "type U struct{ F int }; func (U) M(string) {}", "T.M: changed"},
	} {
		got := strings.Join(incompatibleChanges(released, load(tc.a, imports+"func Use(m.U) {}", tc.moved)), "\n")
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: changes %q, want %q", tc.name, got, tc.want)
		}
	}
}
