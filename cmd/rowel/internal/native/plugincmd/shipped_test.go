package plugincmd_test

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestCommandsTakeShippedPluginsByName(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	t.Chdir(t.TempDir())
	says := func(want string, args ...string) {
		t.Helper()
		if got := rowel.Run(t, args...).OK(t); !strings.Contains(got, want) {
			t.Errorf("rowel %q does not print %q:\n%s", args, want, got)
		}
	}
	says("limits@", "plugin", "check", "limits")
	rowel.Run(t, "plugin", "check", "limit").Fails(t, core.ExitBadInput, "the shipped plugins are backfill, ")
	// A file takes precedence over a shipped plugin of its name.
	says("Built limits with go1.", "plugin", "build", "disk", "-o", "limits")
	says("disk@", "plugin", "check", "limits")
}
