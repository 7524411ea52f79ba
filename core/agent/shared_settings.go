package agent

import "github.com/rowelhq/rowel/core/wire"

// SharedSettings decides what becomes of the settings that the leader sends. It applies them by restarting the agent.
type SharedSettings interface {
	// Started is called once the agent has opened all that its configuration names.
	Started()
	// Offer takes a version that the last report had not seen. It does not block.
	Offer(*wire.SharedSettings)
	// Lacks describes the files that a text newly names, and that the agent cannot use. It may block for seconds.
	Lacks(text string) string
	// Report is for each hello and heartbeat. It does not block, and its result does not change.
	Report() *wire.SettingsReport
}

func (a *Agent) settingsReport() *wire.SettingsReport {
	if a.cfg.SharedSettings == nil {
		return nil
	}
	return a.cfg.SharedSettings.Report()
}
