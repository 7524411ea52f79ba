package structure

import (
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
