package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// waived is the Most of a limit that another replaces. Its count still grows, for the jobs that it does limit.
const waived = 1 << 62

// addQOS brings a class without limits under its jobs' QOS and its partition's. Either may be nil.
func (c *Class) addQOS(own, partition *core.QOS, user string) {
	none := &core.QOS{}
	if partition == own {
		partition = nil
	}
	own, partition = cmp.Or(own, none), cmp.Or(partition, none)
	c.addLimits(&own.Limits, OfQOS, own.Name, user)
	c.addLimits(&partition.Limits, OfQOS, partition.Name, user)

	first, second := partition, own
	if own.OverridesPartition {
		first, second = own, partition
	}
	c.minRunTime = time.Duration(cmp.Or(first.MinRunTime, second.MinRunTime, c.Partition.jobs.MinRunTime))
	if !own.OverridesPartition && !c.Partition.QOSOverrides {
		return
	}
	for _, limits := range [][]Limit{c.held, c.queued, c.perJob} {
		for i := range limits {
			rival := limits[i].Count
			if rival.Name = first.Name; limits[i].Name == second.Name &&
				slices.ContainsFunc(limits, func(l Limit) bool { return l.Count == rival }) {
				limits[i].Most = waived
			}
		}
	}
	c.perJob = slices.DeleteFunc(c.perJob, func(l Limit) bool { return l.Most == waived })
}
