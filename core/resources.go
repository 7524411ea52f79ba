package core

import "fmt"

// Resources is a node's capacity, an allocation on one node, or a job's request per node. Only in a request
// does an untyped generic resource match any type.
type Resources struct {
	CPUs      uint32 `json:"cpus"`
	MemoryMiB uint64 `json:"memory_mib"`
	Gres      Gres   `json:"gres,omitempty"`
	Shards    Shards `json:"shards,omitempty"` // where the shards in Gres lie; never in a request
}

// FitsIn reports whether free can satisfy the request r.
func (r Resources) FitsIn(free Resources) bool {
	if r.CPUs > free.CPUs || r.MemoryMiB > free.MemoryMiB {
		return false
	}
	if r.Gres == "" {
		return true
	}
	_, ok := r.takeGres(free, SharedGPU{})
	return ok
}

// From returns the concrete resources that the request r takes from free. The request must fit.
func (r Resources) From(free Resources) Resources {
	r, _ = r.takeGres(free, SharedGPU{})
	return r
}

// Plus returns r and other together.
func (r Resources) Plus(other Resources) Resources {
	return Resources{
		CPUs: r.CPUs + other.CPUs, MemoryMiB: r.MemoryMiB + other.MemoryMiB,
		Gres: r.Gres.Plus(other.Gres), Shards: r.Shards.add(other.Shards, 1),
	}
}

// Minus subtracts the concrete resources in other from r. No amount goes below zero, because a node may
// shrink while jobs still hold its former resources.
func (r Resources) Minus(other Resources) Resources {
	return Resources{
		CPUs:      r.CPUs - min(r.CPUs, other.CPUs),
		MemoryMiB: r.MemoryMiB - min(r.MemoryMiB, other.MemoryMiB),
		Gres:      r.Gres.Minus(other.Gres),
		Shards:    r.Shards.add(other.Shards, -1),
	}
}

// String formats r, such as "4 CPUs, 2048 MiB, gpu:a100:2".
func (r Resources) String() string {
	text := fmt.Sprintf("%d CPUs, %d MiB", r.CPUs, r.MemoryMiB)
	if r.CPUs == 1 {
		text = fmt.Sprintf("1 CPU, %d MiB", r.MemoryMiB)
	}
	if r.Gres != "" {
		text += ", " + string(r.Gres)
	}
	return text
}

// Named returns the amounts on one node by their names in accounting: cpu, mem, node, billing (without weights), gres/NAME
// and gres/NAME:TYPE.
func (r Resources) Named() map[string]uint64 {
	named := map[string]uint64{"cpu": uint64(r.CPUs), "mem": r.MemoryMiB, "node": 1, "billing": uint64(r.CPUs)}
	for _, item := range r.Gres.Items() {
		if named["gres/"+item.Name] += uint64(item.Count); item.Type != "" {
			named["gres/"+item.Name+":"+item.Type] += uint64(item.Count)
		}
	}
	return named
}
