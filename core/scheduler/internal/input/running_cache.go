package input

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// runningCache keeps what the input needs of running jobs between cycles, in the order of their IDs. Their records are
// far apart in memory, and reading them all took half of a cycle.
type runningCache struct {
	basis      runningBasis
	priorities *cluster.Priorities

	previous, current []*runningJob
	next              int // in previous

	levels       levelTable
	levelRows    []uint32 // by row of levels: 1 + its row in this cycle's table; 0: unknown
	classes      []runningClass
	classNumbers map[cluster.Key]uint32
}

// runningBasis is what all cached values depend on. The nodes get a new version with new rules too.
type runningBasis struct {
	nodes    *inventory.Table
	version  uint64
	capacity [2]uint64
}

type runningJob struct {
	record    *core.Job // a changed job has a new one; nil: the values hold for one cycle only
	id        core.JobID
	timeLimit time.Duration
	end       int64  // Unix milliseconds; may have passed
	priority  uint32 // without that of its class
	class     uint32 // in classes, from 1; 0: its priority is fixed
	level     uint32 // in levels
	ending    uint8
	shares    []runningShare
	single    [1]runningShare // backs the shares of a job on one node
}

// runningShare is a job's part of a known node.
type runningShare struct {
	row, cpus, memory uint32
	demand            *demand         // nil: the empty one
	devices           *core.Resources // nil: it has no generic resources
}

// runningClass is the part of the priority that jobs share, and that follows the fair share.
type runningClass struct {
	weight   cluster.ClassWeight
	priority uint64
}

// begin starts a pass over the jobs.
func (c *runningCache) begin(q *eligible.Queue) {
	c.priorities, c.levelRows = q.Priorities, c.levelRows[:0]
	clear(c.previous)
	c.previous, c.current, c.next = c.current, c.previous[:0], 0
	basis := runningBasis{&q.Nodes, q.Nodes.Version, q.Priorities.ClusterSize()}
	if basis != c.basis || len(c.classes)+len(c.levels.all) > 2*len(c.previous)+1024 {
		c.basis, c.next, c.classes, c.classNumbers = basis, len(c.previous), nil, map[cluster.Key]uint32{}
		c.levels.reset()
	}
	for i := range c.classes {
		c.classes[i].priority = c.priorities.ClassAt(&c.classes[i].weight)
	}
}

// reuse returns the values of an unchanged job without reading its record, or nil.
func (c *runningCache) reuse(job *core.Job) *runningJob {
	for ; c.next < len(c.previous); c.next++ {
		if known := c.previous[c.next]; known.record == job {
			c.next++
			c.current = append(c.current, known)
			return known
		} else if known.id >= job.ID {
			break
		}
	}
	return nil
}

// add completes the values of a job with its priority. With lasting, they hold for as long as its record.
func (c *runningCache) add(job *core.Job, values *runningJob, lasting bool) {
	c.current = append(c.current, values)
	values.priority = c.priorities.Of(job)
	if !lasting {
		return
	}
	if !c.priorities.Follows(job) {
		values.record = job
		return
	}
	number, isNew := buffer.Number(c.classNumbers, cluster.KeyOf(job.Spec))
	if isNew {
		weight := c.priorities.WeighClass(job.Spec)
		c.classes = append(c.classes, runningClass{weight: weight, priority: c.priorities.ClassAt(&weight)})
	}
	if values.priority < math.MaxUint32 { // otherwise the sum was cut
		values.record, values.class = job, number+1
		values.priority -= uint32(c.classes[number].priority)
	}
}

// levelIn returns the row of a job's level in the cycle's table.
func (c *runningCache) levelIn(table *levelTable, job *runningJob) uint32 {
	for int(job.level) >= len(c.levelRows) {
		c.levelRows = append(c.levelRows, 0)
	}
	if c.levelRows[job.level] == 0 {
		c.levelRows[job.level] = 1 + table.row(c.levels.all[job.level].Level, false)
	}
	return c.levelRows[job.level] - 1
}

func (c *runningCache) priority(job *runningJob) uint32 {
	if job.class == 0 {
		return job.priority
	}
	return uint32(min(uint64(job.priority)+c.classes[job.class-1].priority, math.MaxUint32))
}
