package input

import (
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// unknownNode is the row of a node that is not in the table.
const unknownNode uint32 = math.MaxUint32

// placedRows caches the node rows of running jobs between cycles. Looking them up by name takes a tenth of a cycle.
type placedRows struct {
	nodes          *inventory.Table
	version        uint64
	previous, jobs []placedJob // by job ID
	next           int         // in previous
}

type placedJob struct {
	id   core.JobID
	job  *core.Job // a changed job has a new record
	rows []uint32
}

// begin starts a pass over the jobs in the order of their IDs.
func (p *placedRows) begin(nodes *inventory.Table) {
	clear(p.previous)
	p.previous, p.jobs, p.next = p.jobs, p.previous[:0], 0
	if p.nodes != nodes || p.version != nodes.Version {
		p.nodes, p.version, p.next = nodes, nodes.Version, len(p.previous)
	}
}

// of returns the row of each placement of a job.
func (p *placedRows) of(job *core.Job) (rows []uint32) {
	for p.next < len(p.previous) && p.previous[p.next].id < job.ID {
		p.next++
	}
	if p.next < len(p.previous) && p.previous[p.next].job == job {
		rows = p.previous[p.next].rows
	} else {
		rows = make([]uint32, len(job.Placements))
		for i := range rows {
			var known bool
			if rows[i], known = p.nodes.Rows[job.Placements[i].Node]; !known {
				rows[i] = unknownNode
			}
		}
	}
	p.jobs = append(p.jobs, placedJob{job.ID, job, rows})
	return rows
}
