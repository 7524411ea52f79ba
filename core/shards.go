package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// The generic resources that are two ways to use the same devices.
const (
	GresGPU   = "gpu"
	GresShard = "shard"
)

// Shards says how a node's GPUs are divided, and which shards are in use; see ShardItem. Lists add and subtract like
// amounts. Without one, "shard" is a generic resource like any other. It requires feature level 5.
type Shards string

// ShardItem is one item of Shards, written TYPE:PERGPU:DEVICE:COUNT.
//
// With Device 0 it is part of a node's capacity, and says that each GPU of the type has PerGPU shards. Otherwise it
// counts shards of one shared GPU: those held, or in free resources their negative. Device only tells a node's shared
// GPUs apart. The agent chooses a free GPU for it, as it does for a whole one.
type ShardItem struct {
	Type   string
	PerGPU int
	Device int
	Count  int
}

// SharedGPU names the GPU of a node on which a job's shards lie. If no job shares a GPU under the number Device, the job
// takes an idle GPU of the type, which gets that number. The zero value names the fullest GPU that has room.
type SharedGPU struct {
	Type   string
	Device uint16 // ShardItem.Device
}

// Items returns the items, sorted by type and device.
func (s Shards) Items() (items []ShardItem) {
	for rest := string(s); rest != ""; {
		var item ShardItem
		var text, digits string
		text, rest, _ = strings.Cut(rest, ",")
		item.Type, text, _ = strings.Cut(text, ":")
		for _, number := range [...]*int{&item.PerGPU, &item.Device, &item.Count} {
			digits, text, _ = strings.Cut(text, ":")
			*number, _ = strconv.Atoi(digits)
		}
		if item.PerGPU > 0 {
			items = append(items, item)
		}
	}
	return items
}

func joinShards(items ...ShardItem) Shards {
	compare := func(a, b ShardItem) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Device, b.Device), cmp.Compare(a.PerGPU, b.PerGPU))
	}
	slices.SortFunc(items, compare)
	var parts []string
	for i, item := range items {
		if i+1 < len(items) && compare(item, items[i+1]) == 0 {
			items[i+1].Count += item.Count
		} else if item.Count != 0 {
			parts = append(parts, item.Type+":"+strconv.Itoa(item.PerGPU)+":"+strconv.Itoa(item.Device)+":"+strconv.Itoa(item.Count))
		}
	}
	return Shards(strings.Join(parts, ","))
}

func (s Shards) add(other Shards, sign int) Shards {
	if other == "" {
		return s
	}
	items := other.Items()
	for i := range items {
		items[i].Count *= sign
	}
	return joinShards(append(items, s.Items()...)...)
}

// MilliGPUs returns the held shards in thousandths of a GPU.
func (s Shards) MilliGPUs() (milli uint64) {
	for _, item := range s.Items() {
		if item.Device > 0 && item.Count > 0 {
			milli += uint64(1000 * item.Count / item.PerGPU)
		}
	}
	return milli
}

// Divided returns a node's capacity with its shards spread over its GPUs, as in Slurm: those with a type over the GPUs
// of that type, and the others over the remaining GPUs, whose types they get. Each GPU of a type gets equally many, so
// a remainder is left out. Shards without such GPUs stay as they are.
func (r Resources) Divided() Resources {
	items, others := r.Gres.Items(), uint32(0)
	typed := func(gpus GresItem) bool { return gpus.Type != "" && countOf(items, GresShard, gpus.Type) > 0 }
	for _, item := range items {
		if item.Name == GresGPU && !typed(item) {
			others += item.Count
		}
	}
	var layout []ShardItem
	var spread, shards []GresItem
	for _, gpus := range items {
		from, among := GresItem{Name: GresShard}, others
		if typed(gpus) {
			from.Type, among = gpus.Type, gpus.Count
		}
		if from.Count = countOf(items, GresShard, from.Type); gpus.Name == GresGPU && from.Count >= among {
			each := from.Count / among
			layout = append(layout, ShardItem{Type: gpus.Type, PerGPU: int(each), Count: 1})
			spread, shards = append(spread, from), append(shards, GresItem{GresShard, gpus.Type, each * gpus.Count})
		}
	}
	if r.Shards = joinShards(layout...); r.Shards != "" {
		r.Gres = joinGres(append(slices.DeleteFunc(items, func(item GresItem) bool { return slices.Contains(spread, item) }), shards...))
	}
	return r
}

func countOf(items []GresItem, name, typ string) uint32 {
	for _, item := range items {
		if item.Name == name && item.Type == typ {
			return item.Count
		}
	}
	return 0
}

func (g Gres) without(name string) Gres {
	return joinGres(slices.DeleteFunc(g.Items(), func(item GresItem) bool { return item.Name == name }))
}

// UsableGres returns the most that one job can get of free resources: the GPUs that no job shares, and of each type the
// shards of the GPU that has most.
func (r Resources) UsableGres() Gres {
	if r.Shards == "" {
		return r.Gres
	}
	rest, offers := r.shardOffers(SharedGPU{})
	most := map[string]int{}
	for _, offer := range offers {
		if more := offer.Count - most[offer.Type]; more > 0 {
			rest, most[offer.Type] = append(rest, GresItem{GresShard, offer.Type, uint32(more)}), offer.Count
		}
	}
	return joinGres(rest)
}

// shardOffers splits free resources into what lies outside shared GPUs, and the free shards of each GPU in the order of
// use: shared GPUs from the fullest on, then an idle one of each type. If chosen is set, only that GPU offers shards.
func (r Resources) shardOffers(chosen SharedGPU) (rest []GresItem, offers []ShardItem) {
	rest, items, unused := r.Gres.Items(), r.Shards.Items(), r.Shards.UnusedDevice(int(chosen.Device))
	for _, item := range items {
		for i := range rest {
			switch own := &rest[i]; {
			case own.Type != item.Type:
			case own.Name == GresGPU && item.Count < 0:
				own.Count -= min(own.Count, 1)
			case own.Name == GresShard && item.Device == 0:
				own.Count = 0
			}
		}
		// A GPU that was divided otherwise when its jobs started takes no more.
		if item.Count < 0 && slices.Contains(items, ShardItem{Type: item.Type, PerGPU: item.PerGPU, Count: 1}) {
			item.Count += item.PerGPU
			offers = append(offers, item)
		}
	}
	slices.SortStableFunc(offers, func(a, b ShardItem) int { return cmp.Compare(a.Count, b.Count) })
	for _, item := range items {
		if item.Device == 0 && countOf(rest, GresGPU, item.Type) > 0 {
			offers = append(offers, ShardItem{item.Type, item.PerGPU, unused, item.PerGPU})
		}
	}
	if chosen != (SharedGPU{}) {
		offers = slices.DeleteFunc(offers, func(o ShardItem) bool { return o.Type != chosen.Type || o.Device != int(chosen.Device) })
	}
	return rest, offers
}

// UnusedDevice returns the first number that no shared GPU has, not below from.
func (s Shards) UnusedDevice(from int) int {
	items, unused := s.Items(), max(from, 1)
	for slices.ContainsFunc(items, func(item ShardItem) bool { return item.Device == unused }) {
		unused++
	}
	return unused
}

// OnGPU is From with a choice of the GPU for the request's shards. It reports whether the request fits there.
func (r Resources) OnGPU(gpu SharedGPU, free Resources) (_ Resources, ok bool) {
	r, ok = r.takeGres(free, gpu)
	return r, ok && (gpu == SharedGPU{} || r.Shards != "")
}

// takeGres returns the request r with the concrete generic resources that it takes from free, and false if free has too
// few. Shards lie on one GPU, and do not go together with whole GPUs.
func (r Resources) takeGres(free Resources, gpu SharedGPU) (_ Resources, ok bool) {
	if free.Shards == "" || r.Gres == "" {
		r.Gres, ok = r.Gres.From(free.Gres)
		return r, ok
	}
	rest, offers := free.shardOffers(gpu)
	if shards := r.Gres.Count(GresShard); shards > 0 && r.Gres.Count(GresGPU) == 0 {
		for _, offer := range offers {
			if offer.Count < int(shards) {
				continue
			}
			if taken, ok := r.Gres.From(joinGres(append(joinGres(rest).without(GresShard).Items(), GresItem{GresShard, offer.Type, shards}))); ok {
				offer.Count = int(shards)
				r.Gres, r.Shards = taken, joinShards(offer)
				return r, true
			}
		}
	}
	r.Gres, ok = r.Gres.From(joinGres(rest))
	return r, ok
}
