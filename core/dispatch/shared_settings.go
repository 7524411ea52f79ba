package dispatch

import (
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/wire"
)

// takeSettingsReport notes what a hello or a heartbeat says. It returns the shared settings if this stream has to carry
// them, or nil. Heartbeats spread a new version, and the restarts that follow it, over their interval.
func (s *session) takeSettingsReport(report *wire.SettingsReport) *wire.SharedSettings {
	if table := s.term.config.Rollout; table != nil {
		table.Note(rollout.Daemon{Name: s.node}, report)
	}
	settings := s.term.view().SharedSettings()
	if settings.ID == s.sentSettings {
		return nil
	}
	s.sentSettings = settings.ID
	return rollout.Unseen(settings, report)
}
