package synthetic

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// item is one generic resource of a list.
type item struct {
	name, kind string // kind has the type too: "gpu:a100"; without one it is the name
	count      uint32
}

func items(list string) []item {
	var all []item
	for _, text := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		cut := strings.LastIndexByte(text, ':')
		count, err := strconv.ParseUint(text[cut+1:], 10, 32)
		if cut < 1 || err != nil {
			panic(fmt.Sprintf("generic resource %q is not NAME:COUNT or NAME:TYPE:COUNT", text))
		}
		name, _, _ := strings.Cut(text[:cut], ":")
		all = append(all, item{name, text[:cut], uint32(count)})
	}
	return all
}

// Offer adds generic resources to nodes, such as "gpu:a100:4", with one type per resource. "gpu:2,shard:8"
// divides each GPU into four shards, which jobs request as "shard:N".
func (c *Cluster) Offer(gres string, nodes ...int) *Cluster {
	for _, n := range nodes {
		c.offers[n] = divided(append(c.offers[n], items(gres)...))
	}
	return c
}

// Limit adds a limit with the amount left for new jobs.
func (c *Cluster) Limit(name string, left uint64) *Cluster {
	c.limits = append(c.limits, name)
	c.picture.Limits.Left = append(c.picture.Limits.Left, left)
	return c
}

// addGres fills in the generic resources of nodes, running jobs and pending jobs.
func (c *Cluster) addGres(p *abi.Picture) {
	kinds := map[string]string{} // with their names
	note := func(list []item) {
		for _, i := range list {
			kinds[i.kind], kinds[i.name] = i.name, i.name
		}
	}
	for _, offer := range c.offers {
		note(offer)
	}
	for _, j := range slices.Concat(c.pending, c.running) {
		note(items(j.Gres))
	}
	names := slices.Sorted(maps.Keys(kinds))
	for _, name := range names {
		p.Gres.Kind = append(p.Gres.Kind, c.intern(name))
		p.Gres.Of = append(p.Gres.Of, uint32(slices.Index(names, kinds[name])))
	}
	p.StringEnds, p.StringBytes = c.picture.StringEnds, c.picture.StringBytes
	// A typed resource (gpu:a100) also counts under its name (gpu).
	counts := func(list []item) []uint32 {
		row := make([]uint32, len(names))
		for _, i := range list {
			row[slices.Index(names, i.name)] += i.count
			if i.kind != i.name {
				row[slices.Index(names, i.kind)] += i.count
			}
		}
		return row
	}
	for n := range p.Nodes.Len() {
		p.Gres.Total = append(p.Gres.Total, counts(c.offers[n])...)
	}
	p.Gres.Free = slices.Clone(p.Gres.Total)
	for i, j := range c.running {
		for kind, held := range counts(items(j.Gres)) {
			at := int(p.Running.Node[i])*len(names) + kind
			if p.Gres.Free[at] < held {
				panic(fmt.Sprintf("job %d does not fit on node %d beside its running jobs", j.ID, p.Running.Node[i]))
			}
			p.Gres.Free[at] -= held
		}
	}
	c.addDevices(p, names)
	p.Demands = abi.DemandColumns{Whole: []uint8{0}, Gres: make([]uint32, len(names))}
	known := map[string]uint32{"": 0}
	demand := func(j Job) uint32 {
		key, whole := j.Gres, uint8(0)
		if j.Exclusive {
			key, whole = key+"!", 1
		}
		row, ok := known[key]
		if !ok {
			row = uint32(len(known))
			known[key] = row
			p.Demands.Whole = append(p.Demands.Whole, whole)
			p.Demands.Gres = append(p.Demands.Gres, counts(items(j.Gres))...)
		}
		return row
	}
	p.Jobs.Demand, p.Running.Demand = column(c.pending, demand), column(c.running, demand)
}

func (c *Cluster) addTakes(p *abi.Picture) {
	p.Limits.TakesEnd = []uint32{0}
	p.Jobs.Takes = column(c.pending, func(j Job) uint32 {
		if len(j.Takes) == 0 {
			return 0
		}
		for _, name := range slices.Sorted(maps.Keys(j.Takes)) {
			p.Limits.Limit = append(p.Limits.Limit, uint32(slices.Index(c.limits, name)))
			p.Limits.Amount = append(p.Limits.Amount, j.Takes[name])
		}
		p.Limits.TakesEnd = append(p.Limits.TakesEnd, uint32(len(p.Limits.Limit)))
		return uint32(len(p.Limits.TakesEnd) - 1)
	})
}

func (c *Cluster) addReclaims(p *abi.Picture) {
	for row, j := range c.pending {
		if j.LacksLicenses {
			p.Reclaims.Job = append(p.Reclaims.Job, uint32(row))
		}
	}
	for row, j := range c.running {
		if p.Reclaims.Job != nil && j.Licenses != "" && slices.Index(p.Running.Job, j.ID) == row {
			p.Reclaims.Holder = append(p.Reclaims.Holder, uint32(row))
		}
	}
}

func (c *Cluster) addLevels(p *abi.Picture) {
	type level struct {
		tier    uint32
		preempt uint8
	}
	var levels []level
	find := func(j Job) uint32 {
		of := level{j.Tier, j.Preempt}
		if !slices.Contains(levels, of) {
			levels = append(levels, of)
		}
		return uint32(slices.Index(levels, of))
	}
	p.Jobs.Level, p.Running.Level = column(c.pending, find), column(c.running, find)
	peers := func(j Job) uint32 { return j.Peers }
	p.Jobs.Peers, p.Running.Peers = column(c.pending, peers), column(c.running, peers)
	p.Running.Ending = column(c.running, func(j Job) uint8 {
		if j.Ending {
			return 1
		}
		return 0
	})
	words := (len(levels) + 63) / 64
	p.Levels.Over = make([]uint64, len(levels)*words)
	for a, over := range levels {
		p.Levels.Tier, p.Levels.Preempt = append(p.Levels.Tier, over.tier), append(p.Levels.Preempt, over.preempt)
		for b, under := range levels {
			if over.tier > under.tier && under.preempt != abi.PreemptNever {
				p.Levels.Over[a*words+b/64] |= 1 << (b % 64)
			}
		}
	}
}

func column[T any](jobs []Job, of func(Job) T) []T {
	rows := make([]T, len(jobs))
	for i, j := range jobs {
		rows[i] = of(j)
	}
	return rows
}

func (c *Cluster) addComponents(p *abi.Picture) {
	for first, leader := range c.pending {
		if leader.Leader == 0 || leader.Leader != leader.ID {
			continue
		}
		for row, j := range c.pending {
			if j.Leader == leader.ID {
				p.Components.Job, p.Components.Leader = append(p.Components.Job, uint32(row)), append(p.Components.Leader, uint32(first))
			}
		}
	}
}

func (c *Cluster) addAlternatives(p *abi.Picture) {
	others := map[uint64][]uint32{}
	for row, j := range c.pending {
		if j.Alternative {
			others[j.ID] = append(others[j.ID], uint32(row))
		}
	}
	for first, j := range c.pending {
		if j.Alternative || others[j.ID] == nil {
			continue
		}
		for _, row := range append([]uint32{uint32(first)}, others[j.ID]...) {
			p.Alternatives.Job, p.Alternatives.Default = append(p.Alternatives.Job, row), append(p.Alternatives.Default, uint32(first))
		}
	}
}
