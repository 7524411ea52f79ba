package scontrol

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestPowerSettingsAreThoseOfTheAutomationThatSuspends(t *testing.T) {
	for grant, want := range map[string]string{"command:suspend": "90 sec", "command:reboot": "INFINITE"} {
		own := core.PluginUse{Name: "site", Grants: []string{"action:power", grant}, Config: []byte(`{"idle_seconds":90}`)}
		if got := powerSettings([]core.PluginUse{own})["SuspendTime"]; got != want {
			t.Errorf("with %s, SuspendTime is %s", grant, got)
		}
	}
}
