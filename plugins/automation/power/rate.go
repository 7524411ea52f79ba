package main

import (
	"slices"
	"strconv"
)

// burst is the time, in milliseconds, whose share of a rate is available at once.
const burst = 10_000

// rate is a token bucket for a step of nodes. It is kept in the plugin's state, as the time in microseconds until
// which the rate is spent.
type rate struct {
	key       string
	perMinute int64 // 0: no limit
}

// allowed returns as many of the nodes as a rate allows now, and asks for a call when more can follow.
func (c *round) allowed(limit rate, nodes []string) []string {
	if limit.perMinute == 0 || len(nodes) == 0 {
		return nodes
	}
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	now, cost := 1000*c.now, 60_000_000/limit.perMinute
	size := max(burst*limit.perMinute/60_000, 1)
	spent, _ := strconv.ParseInt(string(c.data.Get(limit.key)), 10, 64) // 0 at first
	spent = min(max(spent, now-size*cost), now)                         // the clock may have been set back
	count := min((now-spent)/cost, int64(len(nodes)))
	spent += count * cost
	c.data.Set(limit.key, []byte(strconv.FormatInt(spent, 10)))
	if left := int64(len(nodes)) - count; left > 0 {
		c.Wake((spent + min(left, size)*cost + 999) / 1000)
	}
	return nodes[:count]
}
