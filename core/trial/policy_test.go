package trial

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestPolicyThatStartsNothingNeedsAReason(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "test/testdata/policies/mode")
	for idle, want := range map[string]bool{"silently": true, "explained": false} {
		report, err := Check(t.Context(), "mode.wasm", module, configWith(t, `{"idle":"`+idle+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		flagged := slices.ContainsFunc(report.Problems, func(p Problem) bool { return strings.Contains(p.Text, "without a reason") })
		if flagged != want || len(report.Warnings) == 0 {
			t.Errorf("%s: problems %v, warnings %v", idle, report.Problems, report.Warnings)
		}
	}
}
