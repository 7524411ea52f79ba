package structure

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"strings"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/rowelhq/rowel"
)

func TestImportsFollowPartsAndLayers(t *testing.T) {
	for _, file := range goFiles(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), path.Join(root, file), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			imported := strings.Trim(spec.Path.Value, "\"`")
			if reason := violation(file, imported); reason != "" {
				t.Errorf("%s imports %s: %s", file, imported, reason)
			}
		}
	}
}

func TestEveryPackageBelongsToAPart(t *testing.T) {
	used := map[string]bool{}
	for _, file := range goFiles(t) {
		c := componentOf(path.Dir(file))
		used[c.name] = true
		if c.name == "" && !isTestPackage(path.Dir(file)) {
			t.Errorf("%s is in no part: add its package to parts_test.go, and run make reference", file)
		}
	}
	for _, p := range parts {
		for name := range p.layers {
			if !used[name] {
				t.Errorf("%s has no source: remove it from parts_test.go, and run make reference", name)
			}
		}
	}
}

func TestImportRules(t *testing.T) {
	const ours = module + "/"
	for _, c := range []struct {
		file, imported string
		allowed        bool
	}{
		{"core/api/a.go", ours + "core/state", true},
		{"core/wire/wireconnect/a.go", ours + "core/wire", true},
		{"sdk/backfill/a.go", ours + "sdk", true},
		{"core/scheduler/a.go", ours + "sdk", true},
		{"plugins/policy/x/a.go", ours + "sdk/backfill", true},
		{"core/probe/a.go", ours + "core", true},
		{"core/shadow/a_test.go", ours + "sdk/sdktest", true},
		{"core/a.go", ours + "core/wire", false},
		{"core/scheduler/a.go", ours + "core/health", false},
		{"core/scheduler/a_test.go", ours + "core/health", false},
		{"core/state/a.go", ours + "core/plugin", false},
		{"core/state/a.go", ours + "core/config", false},
		{"core/config/a.go", ours + "sdk/abi", false},
		{"plugins/policy/x/a.go", ours + "core", false},
		{"test/testdata/x/a.go", ours + "core", false},
		{"sdk/a.go", ours + "core", false},
		{"core/api/a.go", ours + "cmd/rowel", false},
		{"core/api/client/a.go", ours + "core/api", false},
		{"core/shadow/a.go", ours + "sdk/sdktest", false},
		{"core/agent/a.go", ours + "test/testenv", false},
		{"core/agent/a.go", "testing", false},
		{"core/state/a.go", "github.com/tetratelabs/wazero/api", false},
	} {
		if reason := violation(c.file, c.imported); (reason == "") != c.allowed {
			t.Errorf("%s imports %s: %q, want allowed %v", c.file, c.imported, reason, c.allowed)
		}
	}
}

// violation returns the rule that an import breaks, or "".
func violation(file, imported string) string {
	pkg := path.Dir(file)
	target, ours := strings.CutPrefix(imported, module+"/")
	from, to := componentOf(pkg), componentOf(target)
	testFile := strings.HasSuffix(file, "_test.go")
	production := !testFile && !isTestPackage(pkg)
	for library, owner := range confined {
		if production && within(imported, library) && from.name != owner {
			return "only " + owner + " uses this library"
		}
	}
	sandboxed := from.name == "sdk" || from.name == "plugins" ||
		strings.Contains(pkg, "/testdata") && !within(pkg, "test/compat")
	switch {
	case production && (ours && isTestPackage(target) || within(imported, "testing") || imported == "net/http/httptest"):
		return "production code imports no test helper"
	case !ours, testFile && isTestPackage(target), pkg == target:
		return ""
	case from.name == "plugins" && (within(target, "plugins/internal") || target == "plugins/luascript"):
		return ""
	case sandboxed && to.name != "sdk" && !within(target, pkg+"/internal"):
		return "code that is compiled into plugins imports only the SDK and its own internal packages"
	case isTestPackage(target), from.name == "", from == to:
		return ""
	case testFile && pkg == "core/api/client": // its examples run against the real server
		return ""
	case production && to.part > from.part:
		return fmt.Sprintf("part %q does not depend on part %q", parts[from.part].name, parts[to.part].name)
	case to.layer >= from.layer:
		return fmt.Sprintf("layer %d is not below layer %d; connect the two in a higher package", to.layer, from.layer)
	}
	return ""
}

type component struct {
	name        string
	part, layer int
}

// componentOf returns the component of a package, or the zero value. Package core does not include those below it,
// except the two that it imports.
func componentOf(pkg string) component {
	if pkg == "core/internal/feature" || pkg == "core/internal/quoting" {
		pkg = "core"
	}
	for name := pkg; name != "." && (name != "core" || name == pkg); name = path.Dir(name) {
		for i, p := range parts {
			if layer, listed := p.layers[name]; listed {
				return component{name, i, layer}
			}
		}
	}
	return component{}
}

func isTestPackage(pkg string) bool {
	return within(pkg, "test") || within(pkg, "kubernetes/test") || strings.HasSuffix(pkg, "test") || strings.Contains(pkg, "/testdata")
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }
