package input

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/sdk/abi"
)

var preemptModes = map[string]uint8{
	core.PreemptCancel: abi.PreemptCancel, core.PreemptRequeue: abi.PreemptRequeue, core.PreemptSuspend: abi.PreemptSuspend,
}

// levelTable collects the preemption levels of a cycle's jobs.
type levelTable struct {
	rows map[levelKey]uint32
	all  []levelKey
	last uint32 // consecutive jobs are often alike
}

type levelKey struct {
	cluster.Level
	needsEmptyNodes bool // suspended victims would be in its way, so it preempts none that way
}

func (t *levelTable) reset() { *t = levelTable{rows: map[levelKey]uint32{}, all: t.all[:0]} }

func (t *levelTable) row(of cluster.Level, needsEmptyNodes bool) uint32 {
	level := levelKey{of, needsEmptyNodes}
	if len(t.all) == 0 || t.all[t.last] != level {
		var isNew bool
		if t.last, isNew = buffer.Number(t.rows, level); isNew {
			t.all = append(t.all, level)
		}
	}
	return t.last
}

// write lists the levels, and which may preempt which.
func (t *levelTable) write(c *abi.LevelColumns, rules *cluster.Rules) {
	words := (len(t.all) + 63) / 64
	c.Tier, c.Preempt, c.Over = c.Tier[:0], c.Preempt[:0], buffer.Zeroed(c.Over, len(t.all)*words)
	for i, level := range t.all {
		c.Tier, c.Preempt = append(c.Tier, level.Tier), append(c.Preempt, preemptModes[level.Preempt])
		for j, other := range t.all {
			if rules.Preempts(level.Level, other.Level) && !(level.needsEmptyNodes && other.Preempt == core.PreemptSuspend) {
				c.Over[i*words+j/64] |= 1 << (j % 64)
			}
		}
	}
}
