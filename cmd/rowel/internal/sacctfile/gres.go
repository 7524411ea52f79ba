package sacctfile

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// gres is the generic resources of a TRES list, for all nodes together.
type gres struct {
	gpus, shards typedCount
	milliGPU     uint32 // of a GPU count below 1
	rounded      bool   // a GPU count above 1 has a fraction
	other        string // the name of a resource that a trace does not keep
}

type typedCount struct {
	all, typed uint64
	types      string // such as "gpu:a100:2,gpu:v100:1"
}

func (c typedCount) total() uint64 { return max(c.all, c.typed) }

// add reads one item, such as gpu:a100=2.
func (g *gres) add(kind, value string) error {
	name, _, typed := strings.Cut(kind, ":")
	count := &g.gpus
	switch name {
	case core.GresGPU:
		if x, _ := strconv.ParseFloat(value, 64); x > 0 && x < 1 {
			g.milliGPU = uint32(max(math.Round(1000*x), 1))
		} else if x != math.Ceil(x) {
			g.rounded = true
		}
	case core.GresShard:
		count = &g.shards
	case "gpumem", "gpuutil": // measurements
		return nil
	default:
		if value != "0" {
			g.other = name
		}
		return nil
	}
	var n uint64
	err := readAmount(&n, value, "gres")
	if !typed {
		count.all = n
	} else if n > 0 {
		count.typed, count.types = count.typed+n, strings.TrimPrefix(fmt.Sprintf("%s,%s:%d", count.types, kind, n), ",")
	}
	return err
}

// setGres gives a job its GPUs or shards on each node, and counts what it cannot keep.
func (r *reader) setGres(job *simulation.Job, row *row) {
	got, asked, nodes := cmp.Or(row.allocated.gres, row.requested.gres), row.requested.gpus, uint64(max(job.Nodes, 1))
	name, count := core.GresGPU, got.gpus
	if got.shards.total() > 0 {
		name, count, asked = core.GresShard, got.shards, row.requested.shards
	}
	if got.other != "" {
		r.changes[fmt.Sprintf("requests for %.40q dropped because only gpu and shard are read", got.other)]++
	}
	if count.total() == 0 {
		return
	}
	if got.rounded || count.total()%nodes != 0 {
		r.changes["GPU requests rounded up to the same whole number on each node"]++
	}
	each := (count.total() + nodes - 1) / nodes
	request := fmt.Sprintf("%s:%d", name, each)
	switch types, err := core.ParseGres(count.types); {
	case count.typed == 0, asked.all > 0 && asked.typed == 0: // the job would have taken any type
	case err != nil, count.typed < count.all, nodes > 1 && len(types.Items()) > 1:
		r.changes["requests whose GPU types are dropped because they are mixed or invalid"]++
	case nodes == 1:
		request = count.types
	default:
		request = fmt.Sprintf("%s:%s:%d", name, types.Items()[0].Type, each)
	}
	var err error
	if job.Gres, err = core.ParseGres(request); err != nil {
		r.changes["GPU requests dropped because they exceed the limit of a node"]++
	} else if job.Gres.Count(core.GresGPU) == 1 {
		job.MilliGPU = got.milliGPU
	}
}
