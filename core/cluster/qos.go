package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// waived is the Most of a limit that another replaces. Its count still grows, for the jobs that it does limit.
const waived = 1 << 62

// Waived reports whether another limit replaces this one.
func (l Limit) Waived() bool { return l.Most == waived }

// addQOS brings a class without limits under its jobs' QOS and its partition's. Either may be nil.
func (c *Class) addQOS(own, partition *core.QOS, key Key) {
	none := &core.QOS{}
	if partition == own {
		partition = nil
	}
	own, partition = cmp.Or(own, none), cmp.Or(partition, none)
	c.addLimits(&own.Limits, OfQOS, own.Name, key)
	c.addLimits(&partition.Limits, OfQOS, partition.Name, key)

	first, second := partition, own
	if own.OverridesPartition {
		first, second = own, partition
	}
	c.minRunTime = time.Duration(cmp.Or(first.MinRunTime, second.MinRunTime, c.Partition.jobs.MinRunTime))
	c.applyFlags(own, partition)
	if !own.OverridesPartition && !c.Partition.QOSOverrides {
		return
	}
	for _, limits := range [][]Limit{c.held, c.queued, c.accruing, c.perJob, c.least} {
		for i := range limits {
			rival := limits[i].Count
			if rival.Name = first.Name + strings.TrimPrefix(rival.Name, second.Name); limits[i].qos() == second.Name &&
				slices.ContainsFunc(limits, func(l Limit) bool { return l.Count == rival }) {
				limits[i].Most = waived
			}
		}
	}
	c.perJob, c.least = slices.DeleteFunc(c.perJob, Limit.Waived), slices.DeleteFunc(c.least, Limit.Waived)
}

// applyFlags applies the flags of the jobs' QOS. DenyOnLimit also counts in the partition's, and either can set it.
func (c *Class) applyFlags(own, partition *core.QOS) {
	p, denies := c.Partition, *c.Partition.jobs.DenyOnLimit
	c.waits = !*cmp.Or(own.DenyOnLimit, partition.DenyOnLimit, &denies) && !*cmp.Or(partition.DenyOnLimit, new(false))
	c.waitsForJobs = c.waits || !denies
	if own.RequiresReservation {
		c.reservedQOS = own.Name
	}
	if !own.IgnoresMaxTime {
		c.maxTime = p.MaxTime
	}
	if !own.IgnoresMinNodes {
		c.minNodes = p.MinNodes
	}
	if !own.IgnoresMaxNodes {
		c.maxNodes = p.MaxNodes
	}
}

// waiveGroups lifts the group limits of accounts and of the membership that a QOS with OverridesAccounts also has.
func (c *Class) waiveGroups(qos map[string]*core.QOS) {
	for _, limits := range [][]Limit{c.held, c.queued, c.accruing} {
		for i, own := range limits {
			if (own.Scope == OfMember || own.Scope == OfAccount && own.User == "") && slices.ContainsFunc(limits, func(l Limit) bool {
				return l.Scope == OfQOS && l.User == "" && l.Measure == own.Measure && l.Gres == own.Gres && qos[l.Name].OverridesAccounts
			}) {
				limits[i].Most = waived
			}
		}
	}
}
