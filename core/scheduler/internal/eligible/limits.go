package eligible

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Limits evaluates the cluster's limits and preemption levels for requests. It reads each limit's usage once per cycle.
type Limits struct {
	Rules     *cluster.Rules
	Usage     Usage // before the cycle's starts; valid for the limits of all candidates
	HasLevels bool  // jobs may differ in preemption level

	source  Source
	now     time.Time
	classes cluster.Classes
	stored  storedUsage
	loaded  []bool             // by number of the limit: Usage is current
	inUse   cluster.NodesInUse // nil until this cycle needs it
	holders []licenseHolder    // likewise
	running cluster.RunSeconds // likewise
}

// runMinutesInterval is how often the usage of limits on minutes falls. In between, time alone calls no policy.
const runMinutesInterval = 5 * time.Second

func (l *Limits) update(source Source, now time.Time) {
	if l.Rules != source.Rules() {
		l.Rules, l.HasLevels = source.Rules(), source.Rules().Levelled()
		l.stored.forget()
	}
	l.stored.follow(source)
	l.source, l.now, l.inUse, l.holders, l.running = source, now, nil, nil, nil
	clear(l.loaded)
}

func (l *Limits) class(spec *core.JobSpec) *cluster.Class { return l.classes.Of(l.Rules, spec) }

// takesOf returns the amounts by which one start of a request uses each limit, on cores of so many threads.
func (l *Limits) takesOf(c *Request, threads uint32) []cluster.Take {
	class := l.class(c.Spec)
	if !class.Limited(c.Spec) {
		return nil
	}
	demand := class.Asked(c.Spec, c.Nodes)
	if threads > 1 || c.Spec.On().UncountedMemory {
		needs := c.Spec.Needs(c.Nodes, nil)
		for i := range needs {
			needs[i] = c.Spec.Charged(needs[i], threads)
		}
		demand = cluster.Total(c.Spec, needs)
	}
	return class.Takes(nil, &demand)
}

// Level returns a job's preemption level.
func (l *Limits) Level(spec *core.JobSpec) cluster.Level {
	if !l.HasLevels {
		return cluster.Level{}
	}
	return l.class(spec).Level
}

// RunningLevel returns a running job's preemption level, and when that changes, or the zero time.
func (l *Limits) RunningLevel(job *core.Job) (level cluster.Level, until time.Time) {
	if !l.HasLevels {
		return level, until
	}
	return l.victimLevel(job)
}

func (l *Limits) victimLevel(job *core.Job) (level cluster.Level, until time.Time) {
	level, until = l.classes.AsVictim(l.Rules, job, l.source.Job)
	if l.now.Before(until) {
		level.Preempt = ""
	}
	return level, until
}

// MayBePreempted reports whether any job could preempt a running one now.
func (l *Limits) MayBePreempted(job *core.Job) bool {
	level, _ := l.victimLevel(job)
	return level.Preempt != ""
}

// VictimGroup returns the peer group whose jobs may preempt a running job, or 0.
func (l *Limits) VictimGroup(job *core.Job) uint32 {
	if l.Rules.PeerGroup(job.Spec.Partition) == 0 {
		return 0
	}
	level, _ := l.victimLevel(job)
	return l.Rules.VictimGroup(job, level)
}

// room loads the usage of the limits in takes, and calls Usage.Room.
func (l *Limits) room(takes []cluster.Take) (uint32, *cluster.Limit) {
	for i := range takes {
		l.load(takes[i].Limit)
	}
	return l.Usage.Room(takes)
}

func (l *Limits) load(limit *cluster.Limit) {
	for int(limit.Number) >= len(l.loaded) {
		l.loaded = append(l.loaded, false)
		l.Usage = append(l.Usage, 0)
	}
	if !l.loaded[limit.Number] {
		l.loaded[limit.Number] = true
		switch {
		case limit.Measure == cluster.Nodes:
			l.Usage[limit.Number] = l.nodesInUse().With(limit.Count, nil)
		case limit.Measure == cluster.Minutes:
			l.Usage[limit.Number] = l.used(&limit.Count)
		default:
			l.Usage[limit.Number] = l.stored.used(l.source, limit)
		}
	}
}

func (l *Limits) used(count *cluster.Count) uint64 {
	if count.Measure != cluster.Minutes {
		return l.source.Used(count)
	}
	if l.running == nil {
		l.running = cluster.FindRunSeconds(l.Rules, l.source.Holders(), l.now.Truncate(runMinutesInterval))
	}
	return l.running[*count]
}

func (l *Limits) nodesInUse() cluster.NodesInUse {
	if l.inUse == nil {
		l.inUse = cluster.FindNodesInUse(l.Rules, l.source.Holders())
	}
	return l.inUse
}

// Usage is the used amount of each limit, by the limit's number.
type Usage []uint64

// Left returns the unused amount of a limit.
func (u Usage) Left(limit *cluster.Limit) uint64 {
	return limit.Most - min(limit.Most, u[limit.Number])
}

// Room returns how many equal starts the limits allow, and the limit that allows none.
func (u Usage) Room(takes []cluster.Take) (starts uint32, reached *cluster.Limit) {
	starts = math.MaxUint32
	for i := range takes {
		left := u.Left(takes[i].Limit)
		if left < takes[i].Amount {
			return 0, takes[i].Limit
		}
		starts = uint32(min(uint64(starts), left/takes[i].Amount))
	}
	return starts, nil
}

// Allows reports whether the limits allow one start.
func (u Usage) Allows(takes []cluster.Take) bool {
	starts, _ := u.Room(takes)
	return starts > 0
}

// Add counts one start.
func (u Usage) Add(takes []cluster.Take) {
	for i := range takes {
		u[takes[i].Number] += takes[i].Amount
	}
}
