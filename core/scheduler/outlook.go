package scheduler

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// outlook says when nodes will have room if every job runs to its limit. It is made when
// the first job needs it: most let the policy find that out.
type outlook struct {
	nodes    []*core.Node
	free     []core.Resources
	rows     map[string]uint32
	owners   owners
	running  func() iter.Seq[*core.Job]
	releases [][]release // by row, by time; nil: not made yet
}

// release is what becomes free on a node when a job ends.
type release struct {
	at   int64 // Unix milliseconds
	what core.Resources
}

// never is when a node has room that a job without a time limit holds.
const never = math.MaxInt64

func (o *outlook) reset(p *picture, running func() iter.Seq[*core.Job]) {
	*o = outlook{nodes: p.nodes, free: p.free, rows: p.rows, owners: p.owners, running: running}
}

func (o *outlook) make() {
	o.releases = make([][]release, len(o.nodes))
	for job := range o.running() {
		at := int64(never)
		if end, limited := job.ExpectedEnd(); limited {
			at = end.UnixMilli()
		}
		for i := range job.Placements {
			if row, known := o.rows[job.Placements[i].Node]; known {
				o.releases[row] = append(o.releases[row], release{at, o.owners.holds(job, job.Placements[i])})
			}
		}
	}
	for _, releases := range o.releases {
		slices.SortStableFunc(releases, func(a, b release) int { return int(min(max(a.at-b.at, -1), 1)) })
	}
}

// first returns when enough of the nodes that a candidate may have hold it, and the first that do;
// no time if that waits for a job without a limit.
func (o *outlook) first(c *candidate, now time.Time, has func(row int) bool) core.ExpectedStart {
	type room struct {
		at  int64
		row int
	}
	var rooms []room
	for row := range o.nodes {
		if has(row) {
			rooms = append(rooms, room{o.roomFrom(row, c.need, c.alone), row})
		}
	}
	slices.SortStableFunc(rooms, func(a, b room) int { return cmp.Compare(a.at, b.at) })
	start := core.ExpectedStart{Job: c.job.ID}
	if at := rooms[c.nodes-1].at; at != never {
		start.At = time.UnixMilli(max(at, now.UnixMilli())).UTC()
		for _, r := range rooms[:c.nodes] {
			start.Nodes = append(start.Nodes, o.nodes[r.row].Name)
		}
	}
	return start
}

// roomFrom returns when the node of a row has room for a need, or for nothing else; 0: now.
func (o *outlook) roomFrom(row int, need core.Resources, alone bool) int64 {
	if alone && o.nodes[row].Jobs == 0 || !alone && need.FitsIn(o.free[row]) {
		return 0
	}
	if o.releases == nil {
		o.make()
	}
	free, at := o.free[row], int64(never)
	for _, r := range o.releases[row] {
		free, at = free.Plus(r.what), r.at
		if !alone && need.FitsIn(free) {
			break
		}
	}
	return at
}
