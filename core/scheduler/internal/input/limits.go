package input

import (
	"encoding/binary"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// limitTable writes the limit usage of starts: a list for each distinct usage, and a row for each limit in any list.
type limitTable struct {
	cycle uint64
	rows  []uint32 // by number of the limit: 1 + its row

	// The lists are kept between cycles, and numbered again in each. The jobs of a cohort share their takes, which never
	// change, so their address spares reading them.
	byContents map[string]*numbering
	byAddress  map[takesAddress]*numbering
	used       int // addresses in this cycle
	key        []byte
}

type takesAddress struct {
	first  *cluster.Take
	length int
}

func addressOf(takes []cluster.Take) takesAddress {
	if len(takes) == 0 {
		return takesAddress{}
	}
	return takesAddress{first: &takes[0], length: len(takes)}
}

func (t *limitTable) reset(c *abi.LimitColumns) {
	if t.byAddress == nil || len(t.byAddress) > 2*t.used+spareEntries {
		t.byContents, t.byAddress = map[string]*numbering{}, map[takesAddress]*numbering{}
	}
	t.cycle, t.used = t.cycle+1, 0
	clear(t.rows)
	c.Left, c.TakesEnd = c.Left[:0], append(c.TakesEnd[:0], 0)
	c.Limit, c.Amount = c.Limit[:0], c.Amount[:0]
}

func (t *limitTable) list(c *abi.LimitColumns, takes []cluster.Take, usage eligible.Usage) uint32 {
	if len(takes) == 0 {
		return 0
	}
	list := t.byAddress[addressOf(takes)]
	if list == nil {
		list = t.entryOf(takes)
		t.byAddress[addressOf(takes)] = list
	}
	t.used++
	if list.cycle == t.cycle {
		return list.number
	}
	for i := range takes {
		c.Limit, c.Amount = append(c.Limit, t.row(c, takes[i].Limit, usage)), append(c.Amount, takes[i].Amount)
	}
	*list = numbering{cycle: t.cycle, number: uint32(len(c.TakesEnd))}
	c.TakesEnd = append(c.TakesEnd, uint32(len(c.Limit)))
	return list.number
}

func (t *limitTable) entryOf(takes []cluster.Take) *numbering {
	t.key = t.key[:0]
	for i := range takes {
		t.key = binary.AppendUvarint(binary.AppendUvarint(t.key, uint64(takes[i].Number)), takes[i].Amount)
	}
	list := t.byContents[string(t.key)]
	if list == nil {
		list = &numbering{}
		t.byContents[string(t.key)] = list
	}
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
