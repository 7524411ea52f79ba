package dispatch

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestErrorsOfAgentsKeepTheirTextAndGetACode(t *testing.T) {
	for text, want := range map[string]core.Code{
		"/dev/null " + wire.OutputNotStored: "output_not_stored",
		"step 7.0 is not running":           "step_not_running",
		"the container is not running":      core.CodeOther,
	} {
		err := core.Refuse(core.NotFound, "in_node", "n1", agentError(core.NotFound, text))
		if core.CodeOf(err) != want || err.Error() != "node n1: "+text {
			t.Errorf("%s: got %s, %q", text, core.CodeOf(err), err)
		}
	}
}
