package health_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// withSkewedClocks runs a test under a leader whose clock is behind, equal to and ahead of the cluster's dates.
func withSkewedClocks(t *testing.T, test func(*testing.T, *world)) {
	for _, skew := range []time.Duration{-2 * time.Hour, 0, 2 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.skip = skew
				w.run()
				w.beat(time.Hour, "n1")
				time.Sleep(time.Second)
				test(t, w)
			}, "n1")
		})
	}
}

func TestRebootTimeoutIgnoresTheClustersDates(t *testing.T) {
	withSkewedClocks(t, func(t *testing.T, w *world) {
		w.apply(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}})
		w.beat(9 * time.Minute)
		early := w.down("n1")
		w.beat(2 * time.Minute)
		if early || !w.down("n1") {
			t.Errorf("down after 9 minutes: %v; after 11: %v", early, w.down("n1"))
		}
	})
}

func TestNodeThatWasNeverOffIsUpOnceItIsHeard(t *testing.T) {
	withSkewedClocks(t, func(t *testing.T, w *world) {
		p := core.Plugin{Name: "power", Version: "1.0.0", Kind: core.PluginAutomation, SHA256: strings.Repeat("a", 64), Size: 1}
		w.apply(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: 1})
		w.apply(core.UploadPiece{Upload: "u", Data: []byte{0}})
		w.apply(core.InstallPlugin{Upload: "u", Plugin: p})
		active := w.apply(core.ActivatePlugin{Plugin: p.Ref(), Grants: []string{"action:power"}}).(core.Activated).Activation
		next := w.store.View().EventCursor("power").Next
		steps := core.ApplyActions{Slot: "power", Activation: active.Index, From: next, To: next}
		for _, state := range []core.PowerState{core.PoweringDown, core.PoweredDown, core.PoweringUp} {
			steps.Actions = append(steps.Actions, core.Action{Kind: core.ActionPower, Power: state, Nodes: []string{"n1"}})
		}
		w.apply(steps)
		w.beat(time.Minute)
		silent := w.store.View().Node("n1").Power.State
		w.beat(10*time.Second, "n1")
		if heard := w.store.View().Node("n1").Power.State; silent != core.PoweringUp || heard != "" {
			t.Errorf("the power state is %q while the node is silent, and %q once it is heard", silent, heard)
		}
	})
}
