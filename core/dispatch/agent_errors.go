package dispatch

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// agentError gives a code to those of an agent's errors that clients act on. Agents send only the text.
func agentError(kind core.Kind, text string) error {
	if path, found := strings.CutSuffix(text, " "+wire.OutputNotStored); found {
		return core.Refuse(kind, "output_not_stored", path)
	}
	rest, isAboutStep := strings.CutPrefix(text, "step ")
	if step, found := strings.CutSuffix(rest, " is not running"); isAboutStep && found {
		return core.Refuse(kind, "step_not_running", step)
	}
	return core.Errorf(kind, "%s", text)
}
