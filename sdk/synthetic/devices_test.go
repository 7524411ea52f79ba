package synthetic

import (
	"slices"
	"testing"
)

func TestRunningJobsTakeTheFullestGPUThatFits(t *testing.T) {
	c := New().Nodes(1, 8, 0).Offer("gpu:a100:3,shard:12", 0)
	for _, gres := range []string{"shard:2", "shard:3", "gpu:1", "shard:a100:1"} {
		c.Run(Job{Gres: gres}, 0)
	}
	p := c.Picture()
	if !slices.Equal(p.DeviceUses.Device, []uint32{0, 1, 2, 1}) || !slices.Equal(p.Gres.Free, []uint32{0, 0, 2, 2}) {
		t.Errorf("got the uses %+v and the free counts %d", p.DeviceUses, p.Gres.Free)
	}
}
