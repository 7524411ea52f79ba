package scheduler

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// kin are jobs of one class: whose they are and what level they have is looked up once for all of them.
type kin struct {
	spec        *core.JobSpec // of one
	drawn       bool          // the picture has the others
	user, level uint32
	worth       uint64 // what they have in common of their priorities
}

// families knows the kin among the jobs that a picture judges.
type families struct {
	known   map[cluster.Key]uint32
	all     []kin
	lastKey cluster.Key // neighbours in the queue are often alike
	last    uint32
}

func (f *families) reset() {
	if f.known == nil {
		f.known = map[cluster.Key]uint32{}
	}
	clear(f.known)
	clear(f.all)
	f.all = f.all[:0]
}

// weigh finds out what the priorities of a new picture have for all kin.
func (f *families) weigh(order *cluster.Priorities) {
	for i := range f.all {
		f.all[i].drawn = false
		if order.Weights().FairShare > 0 { // the other factors change only with the rules
			f.all[i].worth = order.OfClass(f.all[i].spec)
		}
	}
}

// of returns the number of a job's kin.
func (f *families) of(spec *core.JobSpec, order *cluster.Priorities) uint32 {
	key := cluster.KeyOf(spec)
	if len(f.all) > 0 && key == f.lastKey {
		return f.last
	}
	number, known := f.known[key]
	if !known {
		number = uint32(len(f.all))
		f.known[key] = number
		f.all = append(f.all, kin{spec: spec, worth: order.OfClass(spec)})
	}
	f.lastKey, f.last = key, number
	return number
}

// drawKin returns the kin of a number as the picture has it.
func (p *picture) drawKin(number uint32) *kin {
	k := &p.kin.all[number]
	if !k.drawn {
		k.drawn, k.user, k.level = true, p.sharedString(k.spec.User), p.levels.of(p.gate.levelOf(k.spec))
	}
	return k
}
