package sacctfile

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// gres is the generic resources of a TRES list, for all nodes together.
type gres struct {
	gpus, shards typedCount
	milliGPU     uint32 // of a GPU count below 1
	rounded      bool   // a GPU count above 1 has a fraction
	others       core.Gres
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
		var n uint64
		if readAmount(&n, value, "gres") == nil && !typed {
			g.others = g.others.Plus(slurmattr.JoinGres([]core.GresItem{{Name: name, Count: uint32(min(n, math.MaxUint32))}}))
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

// totals returns the GPUs and shards without their types.
func (g *gres) totals() core.Gres {
	if g.gpus.total()+g.shards.total() == 0 {
		return ""
	}
	return slurmattr.JoinGres([]core.GresItem{
		{Name: core.GresGPU, Count: uint32(min(g.gpus.total(), math.MaxUint32))},
		{Name: core.GresShard, Count: uint32(min(g.shards.total(), math.MaxUint32))},
	})
}

// readOldGres reads AllocGRES or ReqGRES, which Slurm had before 20.11, such as gpu, gpu:2 or gpu:p100:2.
func readOldGres(to *gres, cell string) error {
	for item := range strings.SplitSeq(strings.TrimPrefix(strings.ToLower(cell), "per_node:"), ",") {
		if item == core.GresGPU {
			item += ":1"
		}
		if at := strings.LastIndexByte(item, ':'); strings.HasPrefix(item, "gpu:") {
			name, count := item[:at], item[at+1:]
			if strings.Trim(count, "0123456789") != "" { // a type without a count
				name, count = item, "1"
			}
			if err := to.add(name, count); err != nil {
				return err
			}
		}
	}
	return nil
}

// addGres gives a request its generic resources on each node, and notes what it cannot keep.
func (r *requests) addGres(made *request, row *row) {
	spec, got := &made.Spec, cmp.Or(row.allocated.gres, row.oldGres)
	totals, nodes := cmp.Or(got, row.requested.gres), uint64(spec.Nodes)
	if row.requested.cpus > 0 && (row.requested.gres != gres{} || spec.Exclusive) {
		totals = row.requested.gres // an exclusive job gets all that its nodes have
	}
	if totals == (gres{}) {
		totals, nodes = row.oldRequest, 1
	}
	for _, item := range totals.others.Items() {
		if item.Count = uint32(share(uint64(item.Count), nodes)); r.offered.Count(item.Name) > 0 {
			spec.Gres = spec.Gres.Plus(slurmattr.JoinGres([]core.GresItem{item}))
		} else {
			made.gaps = append(made.gaps, fmt.Sprintf("requests for %.40q dropped because no node has it", item.Name))
		}
	}
	name, count, asked := core.GresGPU, totals.gpus, row.requested.gpus
	if totals.shards.total() > 0 {
		name, count, asked = core.GresShard, totals.shards, row.requested.shards
	}
	if count.total() == 0 {
		return
	}
	forWholeJob := name == core.GresGPU && row.allocatedNodes() > nodes && got.gpus.total() == count.total()
	if totals.rounded || (count.total()%nodes != 0 && !forWholeJob) {
		made.gaps = append(made.gaps, "GPU requests rounded up to the same whole number on each node")
	}
	if forWholeJob {
		nodes = 1
	}
	each := share(count.total(), nodes)
	text := fmt.Sprintf("%s:%d", name, each)
	switch types, err := core.ParseGres(count.types); {
	case count.typed == 0, asked.all > 0 && asked.typed == 0: // the job would have taken any type
	case err != nil, count.typed < count.all, nodes > 1 && len(types.Items()) > 1:
		made.gaps = append(made.gaps, "requests whose GPU types are dropped because they are mixed or invalid")
	case nodes == 1:
		text = count.types
	default:
		text = fmt.Sprintf("%s:%s:%d", name, types.Items()[0].Type, each)
	}
	switch request, err := core.ParseGres(text); {
	case err != nil:
		made.gaps = append(made.gaps, "GPU requests dropped because they exceed the limit of a node")
	case forWholeJob:
		spec.Terms.GresPerJob = request
	default:
		if spec.Gres = spec.Gres.Plus(request); request.Count(core.GresGPU) == 1 {
			made.milliGPU = totals.milliGPU
		}
	}
}
