package input

import (
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

// associationColumns caches the values that the jobs of an association share.
type associationColumns struct {
	known       bool
	user, level uint32

	// Of its last job so far.
	takes takesAddress
	list  uint32
}

// addJobs writes the window's jobs. Neighbours often share their request, whose columns are then found once.
func (b *Builder) addJobs(w *window.Window) {
	p, q, jobs := &b.Picture, w.Queue, w.Jobs
	b.resetJobs(q, len(jobs))
	ids, submitted := p.Jobs.ID[:len(jobs)], p.Jobs.Submitted[:len(jobs)]
	priorities, counts := p.Jobs.Priority[:len(jobs)], p.Jobs.Count[:len(jobs)]
	first, hasPreferences := 0, false // first is the row where the present request began
	for i, job := range jobs {
		if job.Request != jobs[first].Request {
			b.addRequest(q, jobs[first], first, i)
			first = i
		}
		ids[i], submitted[i] = uint64(job.ID), job.Submitted
		priorities[i], counts[i] = job.Priority, job.Count
		hasPreferences = hasPreferences || job.Override != 0 || job.Ranks != nil
	}
	if len(jobs) > 0 {
		b.addRequest(q, jobs[first], first, len(jobs))
	}
	if hasPreferences {
		b.addPreferences(w)
	}
}

// resetJobs sizes the columns of pending jobs, and empties the tables that they refer to.
func (b *Builder) resetJobs(q *eligible.Queue, jobs int) {
	p, c := &b.Picture, &b.Picture.Jobs
	c.ID, c.Submitted = buffer.Resize(c.ID, jobs), buffer.Resize(c.Submitted, jobs)
	for _, column := range []*[]uint32{
		&c.Priority, &c.Nodes, &c.CPUs, &c.Memory, &c.Limit, &c.Set, &c.Count, &c.User, &c.Demand, &c.Takes, &c.Level,
	} {
		*column = buffer.Resize(*column, jobs)
	}
	c.Override, c.Preference, p.Preferences.Rank = nil, nil, nil
	p.Sets, b.sets = p.Sets[:0], buffer.Zeroed(b.sets, q.Match.Sets.Len())
	b.associations = buffer.Zeroed(b.associations, q.Associations())
	b.limits.reset(&p.Limits)
	p.Reclaims = abi.ReclaimColumns{}
}

// addRequest writes the columns that follow from a job's request, for the rows from first to just before end.
func (b *Builder) addRequest(q *eligible.Queue, job *eligible.Candidate, first, end int) {
	p, c, shared := &b.Picture, &b.Picture.Jobs, &b.associations[job.Association]
	if !shared.known {
		shared.known = true
		shared.user = b.strings.add(job.Spec.User)
		shared.level = b.levels.row(q.Limits.Level(job.Spec), false)
	}
	if b.sets[job.Set] == 0 {
		p.Sets = append(p.Sets, q.Match.Sets.Nodes(job.Set)...)
		b.sets[job.Set] = uint32(len(p.Sets) / p.SetWords())
	}
	level := shared.level
	if q.NeedsEmptyNodes(job) {
		level = b.levels.row(b.levels.all[level].Level, true)
	}
	if takes := addressOf(job.Takes); takes != shared.takes {
		shared.takes, shared.list = takes, b.limits.list(&p.Limits, job.Takes, q.Limits.Usage)
	}
	fill(c.Nodes[first:end], job.Nodes)
	fill(c.CPUs[first:end], job.Need.CPUs)
	fill(c.Memory[first:end], eligible.MiB(job.Need.MemoryMiB))
	fill(c.Limit[first:end], job.TimeLimit)
	fill(c.Set[first:end], b.sets[job.Set]-1)
	fill(c.User[first:end], shared.user)
	fill(c.Level[first:end], level)
	fill(c.Demand[first:end], b.demandOf(job))
	fill(c.Takes[first:end], shared.list)
	for row := first; row < end && job.Missing != nil; row++ {
		p.Reclaims.Job = append(p.Reclaims.Job, uint32(row))
	}
}

func fill(column []uint32, value uint32) {
	for i := range column {
		column[i] = value
	}
}

// demandOf returns a job's row in the demands.
func (b *Builder) demandOf(job *eligible.Candidate) uint32 {
	if job.Need.Gres == "" && !job.Whole && len(b.gres.limited) == 0 { // most jobs; copying their values is slow
		return 0
	}
	d := b.gres.withCPUs(demand{gres: job.Need.Gres, whole: job.Whole}, job.Spec, job.Allocation().CPUs)
	return b.gres.demandRow(&b.Picture.Demands, d)
}

// addPreferences adds the priorities that operators have set, and the nodes that gates prefer.
func (b *Builder) addPreferences(w *window.Window) {
	c, ranks, lists := &b.Picture.Jobs, &b.Picture.Preferences.Rank, map[*[]uint32]uint32{}
	for i, job := range w.Jobs {
		if job.Override != 0 {
			if c.Override == nil {
				c.Override = make([]uint8, len(w.Jobs))
			}
			c.Override[i] = abi.OverrideUp
			if job.Override < 0 {
				c.Override[i] = abi.OverrideDown
			}
		}
		if job.Ranks != nil {
			if c.Preference == nil {
				c.Preference = make([]uint32, len(w.Jobs))
			}
			list, isNew := buffer.Number(lists, job.Ranks)
			if isNew {
				*ranks = append(*ranks, *job.Ranks...)
			}
			c.Preference[i] = list + 1
		}
	}
}
