package plans

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// commonIMEXChannels returns how many IMEX channels all nodes of a job have, among those with any.
func (ap *Applier) commonIMEXChannels(parts []core.Preempt) (count uint32) {
	for _, part := range parts {
		for _, name := range part.Nodes {
			if own := ap.Node(name).IMEXChannels; own > 0 {
				count = min(own, cmp.Or(count, own))
			}
		}
	}
	return count
}

// usedIMEXChannels may include those of jobs that this plan has ended.
func (ap *Applier) usedIMEXChannels() cluster.IMEXChannels {
	if ap.imexChannels == nil {
		ap.Flush()
		ap.imexChannels = cluster.IMEXChannelsOf(ap.Tables.Jobs.In(db.PhaseAllocated), ap.Node)
	}
	return ap.imexChannels
}
