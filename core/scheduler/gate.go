package scheduler

import (
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// gate knows what is left under each limit of the cluster's rules, so that no policy is
// shown a job that they would not let start now. A limit is a count of the whole cluster,
// of which starting a job takes an amount.
type gate struct {
	rules   *cluster.Rules
	used    func(*cluster.Count) uint64
	classes cluster.Classes
	taken   taken
	noted   []bool // by number of the count: taken is right
	takes   []cluster.Take

	levelled bool // jobs may be of different levels
}

func (g *gate) reset(of scene) {
	if g.rules != of.Rules() {
		g.rules, g.levelled = of.Rules(), of.Rules().Levelled()
	}
	g.used = of.Used
	clear(g.noted)
}

// limits returns what starting a job takes of each limit. The next call reuses the result.
func (g *gate) limits(job *core.JobSpec, nodes, cpusPerNode uint32) []cluster.Take {
	class := g.classes.Of(g.rules, job)
	if !class.Limited(job) {
		return nil
	}
	demand := cluster.Asked(job, nodes)
	if job.On().Layout.ThreadsPerCore > 0 {
		demand.CPUs = uint64(nodes) * uint64(cpusPerNode)
	}
	g.takes = class.Takes(g.takes[:0], &demand)
	for i := range g.takes {
		g.note(g.takes[i].Limit)
	}
	return g.takes
}

// room returns how many equal starts the limits leave now, and the limit that leaves none.
func (g *gate) room(takes []cluster.Take) (uint32, *cluster.Limit) {
	for i := range takes {
		g.note(takes[i].Limit)
	}
	return g.taken.room(takes, math.MaxUint32)
}

// levelOf returns the level of a job, if there is more than one.
func (g *gate) levelOf(job *core.JobSpec) cluster.Level {
	if !g.levelled {
		return cluster.Level{}
	}
	return g.classes.Of(g.rules, job).Level
}

// note looks up what jobs take of a count, once in a picture.
func (g *gate) note(l *cluster.Limit) {
	for int(l.Number) >= len(g.noted) {
		g.noted, g.taken = append(g.noted, false), append(g.taken, 0)
	}
	if !g.noted[l.Number] {
		g.noted[l.Number], g.taken[l.Number] = true, g.used(&l.Count)
	}
}

// taken is what jobs take of each count, by its number.
type taken []uint64

// room returns how many equal starts the limits leave, count at most, and the limit that
// leaves none.
func (t taken) room(takes []cluster.Take, count uint32) (uint32, *cluster.Limit) {
	for i := range takes {
		limit, amount := takes[i].Limit, takes[i].Amount
		left := limit.Most - min(limit.Most, t[limit.Number])
		if left < amount {
			return 0, limit
		}
		count = uint32(min(uint64(count), left/amount))
	}
	return count, nil
}

// allows reports whether the limits leave room for one start.
func (t taken) allows(takes []cluster.Take) bool {
	count, _ := t.room(takes, 1)
	return count > 0
}

// add notes a start.
func (t taken) add(takes []cluster.Take) {
	for i := range takes {
		t[takes[i].Number] += takes[i].Amount
	}
}
