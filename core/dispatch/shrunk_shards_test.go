package dispatch

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestChangedShardsAreNotLostHardware(t *testing.T) {
	before := core.Resources{Gres: "gpu:2,shard:8"}.Divided()
	for gres, want := range map[core.Gres]bool{"gpu:2": false, "gpu:2,shard:4": false, "gpu:2,shard:16": false, "gpu:1,shard:8": true} {
		if got := hasShrunk(before, core.Resources{Gres: gres}.Divided(), core.LostHardware{}); got != want {
			t.Errorf("%s: got %v", gres, got)
		}
	}
}
