package cluster

import (
	"iter"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// This file has the limits that core.Amounts set: on any TRES, on its minutes, and on its amount per node.

// minuteReasons are Slurm's names for limits on minutes, by family.
var minuteReasons = map[Measure][8]core.Reason{
	CPUs: {
		"QOSGrpCPURunMinutesLimit", "MaxCpuRunMinsPerUser", "QOSMaxCpuMinutesPerJobLimit",
		"AssocGrpCPURunMinutesLimit", "AssocGrpCPURunMinutesLimit", "AssocMaxCpuMinutesPerJobLimit", "MaxCpuRunMinsPerAccount",
	},
	MemoryMiB: minuteReasonsOf("Memory", "Mem"), Nodes: minuteReasonsOf("Node", "Node"), Gres: minuteReasonsOf("GRES", "GRES"),
	Licenses: minuteReasonsOf("License", "License"), Billing: minuteReasonsOf("Billing", "Billing"),
}

func minuteReasonsOf(inQOS, inAccount core.Reason) [8]core.Reason {
	group := "AssocGrp" + inAccount + "RunMinutes"
	return [8]core.Reason{
		"QOSGrp" + inQOS + "RunMinutes", "Max" + inQOS + "RunMinsPerUser", "QOSMax" + inQOS + "MinutesPerJob",
		group, group, "AssocMax" + inAccount + "MinutesPerJob", "Max" + inQOS + "RunMinsPerAccount",
	}
}

// perNodeReasons are Slurm's names for limits per node.
var perNodeReasons = map[Measure][8]core.Reason{
	CPUs:      {qosPerJob: "QOSMaxCpuPerNode", accountPerJob: "AssocMaxCpuPerNode"},
	MemoryMiB: {qosPerJob: "QOSMaxMemoryPerNode", accountPerJob: "AssocMaxMemPerNode"},
	Gres:      {qosPerJob: "QOSMaxGRESPerNode", accountPerJob: "AssocMaxGRESPerNode"},
	Billing:   {qosPerJob: "QOSMaxBillingPerNode", accountPerJob: "AssocMaxBillingPerNode"},
	Nodes:     {qosPerJob: "QOSMaxUnknownPerNode", accountPerJob: "AssocMaxUnknownPerNode"},
	Licenses:  {qosPerJob: "QOSMaxUnknownPerNode", accountPerJob: "AssocMaxUnknownPerNode"},
}

// measureOf returns what a valid TRES counts.
func measureOf(tres string) (Measure, core.GresItem) {
	kind, own, _ := strings.Cut(tres, "/")
	name, typed, _ := strings.Cut(own, ":")
	measures := map[string]Measure{"cpu": CPUs, "mem": MemoryMiB, "node": Nodes, "billing": Billing, "gres": Gres, "license": Licenses}
	return measures[kind], core.GresItem{Name: name, Type: typed}
}

// derivedLimits returns the limits on minutes or per node that a list sets to a count.
func derivedLimits(list core.Amounts, measure Measure, of Count, as family) (limits []Limit) {
	for _, amount := range list.Items() {
		l := Limit{Count: of, Most: amount.Count, perJob: as == qosPerJob || as == accountPerJob}
		l.Measure, l.Gres = measure, amount.Name
		l.resource, l.item = measureOf(amount.Name)
		l.Reason = perNodeReasons[l.resource][as]
		if measure == Minutes {
			l.Most, l.Reason = 60*l.Most, minuteReasons[l.resource][as]
		}
		limits = append(limits, l)
	}
	return limits
}

// Shown converts an amount of the limit to the unit of the specification. Minutes are counted in seconds.
func (l *Limit) Shown(amount uint64) uint64 {
	if l.Measure == Minutes {
		return ceilDiv(amount, 60)
	}
	return amount
}

// endless is the seconds of a resource that a job without a time limit takes. It exceeds every limit that is not waived.
const endless = 1 << 59

// resourceSeconds returns the product of an amount, a time and a percentage, or endless.
func resourceSeconds(amount, seconds, percent uint64) uint64 {
	high, low := bits.Mul64(amount, seconds)
	if high > 0 || low >= endless {
		return endless
	}
	if high, low = bits.Mul64(low, percent); high >= 100 {
		return endless
	}
	product, _ := bits.Div64(high, low, 100)
	return min(product, endless)
}

// RunSeconds is the use of each limit on Minutes: the resources of the running jobs times the time that they have left.
// It falls as time passes, so the state's usage does not have it.
type RunSeconds map[Count]uint64

// FindRunSeconds reads the jobs that hold resources.
func FindRunSeconds(rules *Rules, allocated iter.Seq[*core.Job], at time.Time) RunSeconds {
	classes, left := Classes{Unbounded: true}, RunSeconds{}
	for job := range allocated {
		left.Add(classes.Of(rules, job.Spec), job, at)
	}
	return left
}

// Add counts a job of the class that holds resources.
func (s RunSeconds) Add(c *Class, job *core.Job, at time.Time) {
	if !slices.ContainsFunc(c.held, func(l Limit) bool { return l.Measure == Minutes }) {
		return
	}
	held := Held(job.Spec, job.Placements)
	seconds := held.wall() - min(held.wall(), uint64(job.Ran(at)/time.Second))
	for i := range c.held {
		if l := &c.held[i]; l.Measure == Minutes {
			s[l.Count] = min(s[l.Count]+resourceSeconds(l.count(l.resource, &held), seconds, c.tariff.percent), endless)
		}
	}
}

// LongestTime returns the longest time limit that the class's limits allow a job of some size, or 0 if they allow any.
// It is at least a second. left returns the unused amount of a shared limit.
func (c *Class) LongestTime(d Demand, left func(*Limit) uint64) time.Duration {
	longest := c.shortestWall()
	d.Time = 100 * time.Second
	for _, l := range slices.Concat(c.perJob, c.held) {
		if rate := l.amount(&d); l.Measure == Minutes && rate > 0 && l.Most != waived {
			most := l.Most
			if !l.perJob {
				most = left(&l)
			}
			seconds := min(most, endless/100) * 100 / rate
			if limit := time.Duration(max(seconds, 1)) * time.Second; seconds < uint64(core.MaxTimeLimit/time.Second) &&
				(longest == 0 || limit < longest) {
				longest = limit
			}
		}
	}
	return longest
}
