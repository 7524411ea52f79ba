package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestShadowAutomationGetsEventsFromLevel6(t *testing.T) {
	for level, follows := range map[uint32]bool{5: false, 6: true} {
		r := newReplica(t)
		r.Reach(level)
		r.install(plugin(core.PluginAutomation, "mender", "1.0.0"), "mender")
		shadow := activation("mender")
		shadow.Partition = core.ShadowSlot
		r.activate(shadow)
		r.addNode("n1", 1, 0)
		cursor := r.View().EventCursor(core.ShadowSlot)
		want(t, "events wait for the shadow", cursor != nil && cursor.Next < r.View().NextEvent(), follows)
		r.accepted(core.DeactivatePlugin{Name: "mender", Partition: core.ShadowSlot})
		want(t, "a position is left", r.View().EventCursor(core.ShadowSlot) != nil, false)
	}
}
