package slurmimport

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// convertShards gives shards the types of the GPUs whose files gres.conf names for them, and reports a division that an
// agent cannot follow.
func (im *importer) convertShards(n *node) {
	total := n.gres.Count(core.GresShard)
	if total == 0 {
		return
	}
	var typed core.Gres
	perGPU := map[string][]uint64{} // by type
	for _, shards := range n.devices {
		for _, file := range shards.files {
			i := slices.IndexFunc(n.devices, func(d device) bool { return d.name == core.GresGPU && slices.Contains(d.files, file) })
			if shards.name == core.GresShard && i >= 0 {
				kind, count := n.devices[i].kind, shards.count/uint64(len(shards.files))
				if more, err := core.ParseGres(gresText(core.GresShard, kind, count)); err == nil && more != "" {
					kind = more.Items()[0].Type
					typed, perGPU[kind] = typed.Plus(more), append(perGPU[kind], count)
				}
			}
		}
	}
	if typed.Count(core.GresShard) == total {
		all, _ := core.Gres("shard:1").Times(total).From(n.gres)
		if gres := n.gres.Minus(all).Plus(typed); (core.Resources{Gres: gres}).Divided().Shards != "" {
			n.gres = gres
		}
	}
	divided := core.Resources{Gres: n.gres}.Divided()
	uneven := divided.Gres.Count(core.GresShard) != total
	for _, layout := range divided.Shards.Items() {
		uneven = uneven || slices.ContainsFunc(perGPU[layout.Type], func(count uint64) bool { return count != uint64(layout.PerGPU) })
	}
	if divided.Shards == "" {
		im.note(Changed, n.gresAt, "the shards give no access to GPUs: each GPU of their type needs at least one")
	} else if uneven {
		im.note(Changed, n.gresAt, "all GPUs of a type get equally many shards: the node offers %s", divided.Gres)
	}
}
