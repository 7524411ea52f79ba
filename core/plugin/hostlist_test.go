package plugin

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
)

func FuzzSDKExpandsHostListsLikeTheCore(f *testing.F) {
	for _, list := range []string{"n[01-02,7],login", "r[1-2]n[008-011]b", "n[2-1]", "n[1", "n1],[", "", "n[]", "n[1-99999][1-9]"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		got, err := sdk.ExpandHosts(list)
		want, invalid := core.ExpandHosts(list)
		sorted := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
		if invalid == nil && len(want) < 1000 && err == nil && !slices.Equal(sorted(got), sorted(want)) {
			t.Errorf("%q is %q, want %q", list, got, want)
		}
		if invalid == nil && err != nil && core.CountHosts(list) < 1000 {
			t.Errorf("%q: %v", list, err)
		}
	})
}
