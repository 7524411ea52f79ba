package eligible

import (
	"math/bits"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
)

// Footprint is a request without its memory and time limit, which take too many distinct values.
type Footprint struct {
	Set, Nodes, CPUs uint32
	Gres             core.Gres
	Whole            bool
	Level            cluster.Level

	// A request with a split has its fewest nodes and its smallest share above, and here its totals.
	AllCPUs uint64
	AllGres core.Gres
}

// Kind is the values of a request by which the window is selected.
type Kind struct {
	Tier, Set         uint32
	Memory            uint32 // MiB per node
	TimeLimit         uint32
	Footprint, Bucket uint32
}

// Groups numbers similar requests. A bucket is one footprint, with memory and time limit within a factor of two.
type Groups struct {
	Footprints []Footprint
	Kinds      []Kind   // number 0 is unused
	Jobs       []uint32 // by kind: how many are eligible

	kinds      map[Kind]uint32
	footprints map[Footprint]uint32
	buckets    map[[3]uint32]uint32
}

// Buckets returns the number of buckets.
func (g *Groups) Buckets() int { return len(g.buckets) }

func (g *Groups) reset() {
	*g = Groups{footprints: map[Footprint]uint32{}, buckets: map[[3]uint32]uint32{}}
	g.Kinds = []Kind{{}}
	g.Jobs = []uint32{0}
	g.kinds = map[Kind]uint32{}
}

func (g *Groups) number(kind Kind) uint32 {
	number, isNew := buffer.Number(g.kinds, kind)
	if isNew {
		g.Kinds = append(g.Kinds, kind)
		g.Jobs = append(g.Jobs, 0)
	}
	return number + 1
}

func (g *Groups) of(r *Request, level cluster.Level) (footprint, bucket uint32) {
	need := r.least()
	f := Footprint{Set: r.Set, Nodes: r.Nodes, CPUs: need.CPUs, Gres: need.Gres, Whole: r.Whole, Level: level}
	if r.Split != nil {
		all := cluster.Asked(r.Spec, r.Split.MinNodes)
		f.Nodes, f.AllCPUs, f.AllGres = r.Split.MinNodes, all.CPUs, all.Gres
	}
	footprint, isNew := buffer.Number(g.footprints, f)
	if isNew {
		g.Footprints = append(g.Footprints, f)
	}
	key := [3]uint32{footprint, uint32(bits.Len64(need.MemoryMiB)), uint32(bits.Len32(r.TimeLimit))}
	bucket, _ = buffer.Number(g.buckets, key)
	return footprint, bucket
}

// association is the jobs of one user in one account, partition and QOS.
type association struct {
	class    cluster.ClassWeight
	priority uint64   // the part that they share
	limits   []uint32 // the numbers of those that are watched for it
}

type associations struct {
	numbers map[cluster.Key]uint32
	all     []association
	jobs    []uint32 // how many are eligible
	changed []bool   // its records must be visited
	shifted []bool   // its priority has changed since the last Table.reprice
}

func (as *associations) reset() { *as = associations{numbers: map[cluster.Key]uint32{}} }

func (as *associations) of(spec *core.JobSpec, priorities *cluster.Priorities) uint32 {
	number, isNew := buffer.Number(as.numbers, cluster.KeyOf(spec))
	if isNew {
		class := priorities.WeighClass(spec)
		as.all = append(as.all, association{class: class, priority: priorities.ClassAt(&class)})
		as.jobs = append(as.jobs, 0)
		as.changed = append(as.changed, false)
		as.shifted = append(as.shifted, false)
	}
	return number
}

// updatePriorities applies the current fair share. The other factors change only with the rules.
func (as *associations) updatePriorities(priorities *cluster.Priorities) {
	if priorities.Weights().FairShare == 0 {
		return
	}
	for i := range as.all {
		if priority := priorities.ClassAt(&as.all[i].class); priority != as.all[i].priority {
			as.all[i].priority, as.shifted[i] = priority, true
		}
	}
}
