//go:build compat

package compat

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/rowelhq/rowel/test/testenv"
)

const module = "github.com/rowelhq/rowel"

// intendedChanges are the changes that apidiff calls incompatible, as regular expressions, with their reasons.
var intendedChanges = map[string]string{
	`^Rowel/(core/wire\.FeatureLevel|sdk/abi\.Minor): value changed`: "that is the purpose of the name",

	`^rowel/core\.Awaited: old is comparable, new is not`: "one record now waits for many elements; the changelog has the upgrade step",

	`\.(SpecLevel|Preserves|PreserveDefaults|PreserveDefaultsOf|PreserveStrictDefaults): removed`: "they kept the defaults of earlier levels",

	`\.(ProratesShards|SlurmSprio): removed`: "they resolved the strict mode, and the key now says it all",
}

func isIntended(change string) bool {
	for pattern := range intendedChanges {
		if regexp.MustCompile(pattern).MatchString(change) {
			return true
		}
	}
	return false
}

// The packages that docs/go-client.md lists, without the module's path.
var (
	// The manual refers to the Go documentation of these, so all their names count.
	wholePackages = regexp.MustCompile(`^/(core/api/client|sdk|sdk/.*|plugins/luascript|kubernetes/api/v1alpha1)$`)

	// Of these, the names count that the manual spells, and the types that other names expose. TestProtobufSchema covers
	// the generated code.
	partialPackages = regexp.MustCompile(`^/core(/cluster|/wire|/wire/wireconnect)?$`)
)

// TestGoAPI compares the Go names that the last release's manual shows.
func TestGoAPI(t *testing.T) {
	t.Parallel()
	release := testenv.LastRelease()
	shown := namesInManual(t, release, `\b(core|cluster|wire|wireconnect)\.[A-Z]\w*`)
	for _, tc := range []struct {
		name               string
		patterns, platform []string
	}{
		{"both modules", []string{"./...", "./kubernetes/api/..."}, nil},
		{"SDK for WebAssembly", []string{"./sdk/..."}, []string{"GOOS=wasip1", "GOARCH=wasm"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			released := loadAPI(t, release.Tree(t), shown, tc.patterns, tc.platform...)
			current := loadAPI(t, sourceTree(t), shown, tc.patterns, tc.platform...)
			for _, change := range incompatibleChanges(released, current) {
				if !isIntended(change) {
					t.Errorf("since %s: %s", release.Name, change)
				}
			}
		})
	}
}

func TestClientBuildsForMacOS(t *testing.T) {
	t.Parallel()
	loadPackages(t, sourceTree(t), []string{"./core/api/client"}, "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=0")
}

// loadPackages returns the types of packages, which must have no errors. With the variables of another platform, it
// type-checks them and their dependencies from source, in a tenth of the time that compiling would take.
func loadPackages(t *testing.T, tree string, patterns []string, platform ...string) []*packages.Package {
	t.Helper()
	workspace := "off"
	if slices.Contains(patterns, "./kubernetes/api/...") { // see kubernetes/test/go.work
		workspace = writeFile(t, t.TempDir(), "go.work",
			fmt.Sprintf("go 1.27.0\nuse %q\nuse %q\n", tree, filepath.Join(tree, "kubernetes")))
	}
	config := packages.Config{
		Mode: packages.NeedName | packages.NeedImports | packages.NeedTypes,
		Dir:  tree,
		Env:  slices.Concat(os.Environ(), platform, []string{"GOWORK=" + workspace}),
	}
	if len(platform) > 0 {
		config.Mode = packages.LoadAllSyntax
	}
	loaded, err := packages.Load(&config, patterns...)
	check(t, err)
	if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
		t.Fatalf("%v does not build in %s with %v", patterns, tree, platform)
	}
	return loaded
}

func incompatibleChanges(released, current *types.Package) (messages []string) {
	for _, change := range apidiff.Changes(released, current).Changes {
		if !change.Compatible {
			messages = append(messages, change.Message)
		}
	}
	return messages
}

// loadAPI returns the matching public packages as one package, with names such as "Rowel/sdk.Plugin". shown has the
// names of partialPackages that count, such as "core.KindOf".
//
// apidiff compares the types of other packages by name only. It would report every type that moved behind an alias,
// and check none of its fields and methods. Within one package it follows aliases and compares both.
func loadAPI(t *testing.T, tree string, shown map[string]bool, patterns []string, platform ...string) *types.Package {
	t.Helper()
	merged := types.NewPackage(module, "rowel")
	for _, loaded := range loadPackages(t, tree, patterns, platform...) {
		if loaded.Name == "main" {
			continue
		}
		pkg, dir := loaded.Types, strings.TrimPrefix(loaded.PkgPath, module)
		isWhole := wholePackages.MatchString(dir) && !strings.Contains(dir+"/", "/internal/")
		for _, name := range pkg.Scope().Names() {
			object, path := pkg.Scope().Lookup(name), dir+"."+name
			isPublic := isWhole || (partialPackages.MatchString(dir) && shown[pkg.Name()+"."+name])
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
		writeFile(t, dir, "sdk/a/a.go", "package a;"+a)
		writeFile(t, dir, "sdk/b/b.go", "package b;"+b)
		writeFile(t, dir, "internal/m/m.go", "package m;"+moved)
		return loadAPI(t, dir, nil, []string{"./..."})
	}
	const (
		original = "type T struct{ F int }; func (T) M(int) {}"
		moved    = "type U struct{ F int }; func (U) M(int) {}"
		imports  = `import "` + module + `/internal/m";`
		alias    = imports + "type T = m.U"
	)
	released := load(original, `import "`+module+`/sdk/a"; func Use(a.T) {}`, "func Private() {}")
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
