package input

import (
	"encoding/binary"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// limitTable writes the limit usage of starts: a list for each distinct usage, and a row for each limit in any list.
type limitTable struct {
	lists map[string]uint32
	rows  []uint32 // by number of the limit: 1 + its row
	key   []byte
}

func (t *limitTable) reset(c *abi.LimitColumns) {
	if clear(t.lists); t.lists == nil {
		t.lists = map[string]uint32{}
	}
	clear(t.rows)
	c.Left, c.TakesEnd = c.Left[:0], append(c.TakesEnd[:0], 0)
	c.Limit, c.Amount = c.Limit[:0], c.Amount[:0]
}

func (t *limitTable) list(c *abi.LimitColumns, takes []cluster.Take, usage eligible.Usage) uint32 {
	if len(takes) == 0 {
		return 0
	}
	t.key = t.key[:0]
	for i := range takes {
		t.key = binary.AppendUvarint(binary.AppendUvarint(t.key, uint64(takes[i].Number)), takes[i].Amount)
	}
	list, known := t.lists[string(t.key)]
	if known {
		return list
	}
	for i := range takes {
		c.Limit, c.Amount = append(c.Limit, t.row(c, takes[i].Limit, usage)), append(c.Amount, takes[i].Amount)
	}
	list, c.TakesEnd = uint32(len(c.TakesEnd)), append(c.TakesEnd, uint32(len(c.Limit)))
	t.lists[string(t.key)] = list
	return list
}

func (t *limitTable) row(c *abi.LimitColumns, limit *cluster.Limit, usage eligible.Usage) uint32 {
	for int(limit.Number) >= len(t.rows) {
		t.rows = append(t.rows, 0)
	}
	if t.rows[limit.Number] == 0 {
		c.Left = append(c.Left, usage.Left(limit))
		t.rows[limit.Number] = uint32(len(c.Left))
	}
	return t.rows[limit.Number] - 1
}
