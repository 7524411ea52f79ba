package input

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/sdk/abi"
)

// overdue is the remaining time shown for a job that has passed its time limit or is being terminated.
const overdue = time.Second

func (b *Builder) addRunning(q *eligible.Queue) {
	c, soon := &b.Picture.Running, q.Now.Add(overdue).UnixMilli()
	c.Job, c.Node, c.CPUs = c.Job[:0], c.Node[:0], c.CPUs[:0]
	c.Memory, c.End, c.Priority = c.Memory[:0], c.End[:0], c.Priority[:0]
	c.Demand, c.Level, c.Ending = c.Demand[:0], c.Level[:0], c.Ending[:0]
	c.Cost = nil
	b.timeLimits, b.until = 0, time.Time{}
	b.running.begin(q)
	for job := range q.Source.Allocated() {
		facts := b.running.reuse(job)
		if facts == nil {
			facts = b.describeRunning(q, job)
		}
		b.timeLimits = mix(b.timeLimits, uint64(facts.timeLimit))
		level, priority := b.running.levelIn(&b.levels, facts), b.running.priority(facts)
		if b.Picture.Reclaims.Job != nil && len(facts.shares) > 0 && job.Spec.On().Licenses != "" {
			b.Picture.Reclaims.Holder = append(b.Picture.Reclaims.Holder, uint32(c.Len()))
		}
		for i := range facts.shares {
			s := &facts.shares[i]
			c.Job, c.Node = append(c.Job, uint64(facts.id)), append(c.Node, s.row)
			c.CPUs, c.Memory = append(c.CPUs, s.cpus), append(c.Memory, s.memory)
			c.End, c.Priority = append(c.End, max(facts.end, soon)), append(c.Priority, priority)
			c.Demand = append(c.Demand, 0)
			if s.demand != nil {
				c.Demand[len(c.Demand)-1] = b.gres.demandRow(&b.Picture.Demands, *s.demand)
			}
			c.Level, c.Ending = append(c.Level, level), append(c.Ending, facts.ending)
			if s.devices != nil {
				b.devices.add(&b.Picture, s.row, s.devices, &b.gres)
			}
		}
	}
}

// AddCosts follows a Build. It gives the running jobs their ranks as victims.
func (b *Builder) AddCosts(ranks map[core.JobID]uint32) {
	c := &b.Picture.Running
	c.Cost = make([]uint32, c.Len())
	for row, id := range c.Job {
		c.Cost[row] = ranks[core.JobID(id)]
	}
}

// SortVictims puts the victims of each preemption in their order: by cost, then the lowest priority, then the youngest.
func (b *Builder) SortVictims(preempts []core.Preempt) {
	if len(preempts) == 0 {
		return
	}
	running, ranks := &b.Picture.Running, map[core.JobID]uint64{}
	for row, id := range running.Job {
		ranks[core.JobID(id)] = uint64(b.Picture.PreemptionCost(uint32(row)))<<32 | uint64(running.Priority[row])
	}
	for _, preempt := range preempts {
		slices.SortFunc(preempt.Victims, func(x, y core.JobID) int { return cmp.Or(cmp.Compare(ranks[x], ranks[y]), cmp.Compare(y, x)) })
	}
}

// describeRunning reads a job's record into the cache.
func (b *Builder) describeRunning(q *eligible.Queue, job *core.Job) *runningJob {
	level, until := q.Limits.RunningLevel(job)
	if job.InGrace() {
		until = q.ExpireGrace(job)
	}
	if until.After(q.Now) && (b.until.IsZero() || until.Before(b.until)) {
		b.until = until
		q.WakeAt(until)
	}
	facts := &runningJob{id: job.ID, timeLimit: job.Spec.TimeLimit, end: abi.Never, level: b.running.levels.row(level, false)}
	if at, limited := job.ExpectedEnd(); limited {
		if since := job.Paused().Since; !since.IsZero() {
			at = at.Add(q.Now.Sub(since))
		}
		facts.end = at.UnixMilli()
	}
	if job.State == core.JobCompleting {
		facts.end, facts.ending = 0, 1
	} else if job.InGrace() {
		facts.end, facts.ending = min(facts.end, job.Paused().Grace.Until.UnixMilli()), 1
	}
	lasting := !until.After(q.Now) && job.State == core.JobRunning && job.Paused().Since.IsZero() && !job.InGrace() &&
		job.HetLeader() == 0 && !job.StartedAt.IsZero() && !q.Nodes.MayAdjust(job)
	facts.shares = facts.single[:0]
	placements := inventory.Placements(job)
	for i := range placements {
		placement := &placements[i]
		row, known := q.Nodes.Rows[placement.Node]
		if !known || placement.Released {
			continue
		}
		shown := q.Nodes.Held(job, *placement)
		share := runningShare{row: row, cpus: shown.CPUs, memory: eligible.MiB(shown.MemoryMiB)}
		if d := b.gres.withCPUs(demand{gres: shown.Gres}, job.Spec, placement.CPUs); d != (demand{}) {
			share.demand = new(d)
		}
		if placement.Gres != "" {
			share.devices = &placement.Resources
		}
		facts.shares = append(facts.shares, share)
	}
	b.running.add(job, facts, lasting)
	return facts
}
