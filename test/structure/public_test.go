package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// supported are the packages meant for import. docs/go-client.md names the same.
var supported = strings.Fields(`
	core core/api/client core/cluster core/wire core/wire/wireconnect kubernetes/api/v1alpha1 plugins/luascript
	sdk sdk/abi sdk/backfill sdk/cron sdk/cycle sdk/json sdk/ledger sdk/plancheck sdk/sdktest sdk/synthetic
	sdk/parts sdk/parts/fair sdk/parts/predict sdk/parts/topology`)

// frozen are the other packages that a release made public. They keep working, and the list never grows.
var frozen = strings.Fields(`
	cmd/rowel/batch cmd/rowel/columns cmd/rowel/notation
	core/agent core/agent/bind core/agent/cgroup core/agent/checkup core/agent/checkup/localnode core/agent/container
	core/agent/container/containerenv core/agent/facts core/agent/hook core/agent/pattern core/agent/pmix
	core/agent/shim core/agent/spool core/agent/step
	core/activation core/api core/buildinfo core/config core/consensus core/controller core/dispatch core/health
	core/history core/history/postgres core/history/postgres/postgrestest core/inputfile core/lobby core/lobby/lobbytest
	core/mail core/oidc core/oidc/oidctest core/pki core/plugin core/plugin/meter core/probe core/recording
	core/scaffold core/scheduler core/shadow core/simulation core/state core/supervisor core/trial
	examples/cookbook/admission examples/cookbook/automation examples/cookbook/check examples/cookbook/policy plugins
	kubernetes/node kubernetes/operator kubernetes/test/plane test/network test/releasedlog test/testenv test/testguest`)

// A release freezes every name that another module can import. This covers kubernetes/ too.
func TestEveryPublicPackageIsListed(t *testing.T) {
	public := map[string]bool{}
	hidden := regexp.MustCompile(`(^|/)(internal|testdata)/|_test\.go$`)
	for _, file := range slices.DeleteFunc(goFiles(t), hidden.MatchString) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, read(t, file), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if parsed.Name.Name != "main" && ast.FileExports(parsed) {
			public[path.Dir(file)] = true
		}
	}
	listed := slices.Sorted(slices.Values(slices.Concat(supported, frozen)))
	if diff := cmp.Diff(listed, slices.Sorted(maps.Keys(public))); diff != "" {
		t.Errorf("public packages (-listed +found): move a new one below internal/, or add it to supported\n%s", diff)
	}
}

func TestManualNamesTheSupportedPackages(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "docs/go-client.md"), "\n## Packages meant for import\n")
	var named []string
	for _, cell := range regexp.MustCompile("(?m)^\\| `[^|]+").FindAllString(section, -1) {
		for _, name := range codeSpans.FindAllString(cell, -1) {
			named = append(named, strings.Trim(name, "`"))
		}
	}
	slices.Sort(named)
	if diff := cmp.Diff(slices.Sorted(slices.Values(supported)), named); diff != "" {
		t.Errorf("supported packages (-test +docs/go-client.md):\n%s", diff)
	}
}
