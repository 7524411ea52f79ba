package agent

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// devicesFor returns the devices that a demand needs. Shards need the GPU that they lie on.
func (s *shares) devicesFor(d demand) []core.GresItem {
	items := slices.DeleteFunc(d.Gres.Items(), func(item core.GresItem) bool {
		return item.Name == core.GresShard && (d.Shards != "" || s.capacity.Shards != "")
	})
	for _, held := range d.Shards.Items() {
		items = append(items, core.GresItem{Name: core.GresGPU, Type: held.Type, Count: 1})
	}
	return items
}

// sharedGPU returns the GPU that other jobs have under the number of the demand's shards, or nil. The mapping exists only
// in their shares, so it lasts as long as they do, also across a restart. full says that jobs which the controller has
// released still hold the shards. The caller holds mu.
func (s *shares) sharedGPU(d demand) (shared *wire.Device, full bool) {
	for _, wanted := range d.Shards.Items() {
		free := wanted.PerGPU
		for _, share := range s.held {
			for _, device := range share.GetDevices() {
				if int(share.GetSharedGpu()) == wanted.Device && device.GetName() == core.GresGPU && device.GetType() == wanted.Type {
					shared, free = device, free-int(share.GetShards())
				}
			}
		}
		full = free < wanted.Count
	}
	return shared, full
}
