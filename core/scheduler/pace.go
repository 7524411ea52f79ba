package scheduler

import "time"

const (
	// shortCycle is how long a cycle that starts jobs may take without a rest after it.
	shortCycle = 5 * time.Millisecond

	// Cycles that start nothing take one part in idleShare of the time, once they have
	// used up idleBurst of it: with a long queue in front of full nodes each submission
	// would otherwise cost a look at the whole queue.
	idleShare = 10
	idleBurst = 10 * time.Millisecond

	// longestRest bounds the rest, unless the cycle itself took longer.
	longestRest = 50 * time.Millisecond

	// Each part of the usual cycle beyond largeCycle counts largeFactor times toward the rest, up to longestPause.
	// Jobs end all the time on a large cluster, which would otherwise spend half of a CPU on cycles.
	largeCycle   = 10 * time.Millisecond
	largeFactor  = 6
	longestPause = 100 * time.Millisecond

	// longestCycle bounds the time that a cycle counts for. A longer one has rebuilt its caches,
	// and jobs should not wait as long again.
	longestCycle = time.Second
)

// cycleLimiter spaces cycles so that looking for what could start leaves the processor to what
// submits and runs jobs. An idle cluster does not notice: there is time saved up.
type cycleLimiter struct {
	credit time.Duration // what idle cycles may still take; below 0 after a long one
	at     time.Time     // when credit was right
	usual  time.Duration // of a cycle; it falls at once and rises slowly, since a busy machine stretches single cycles
}

// pause returns how long to wait after a cycle that took so long and ended now: at least, and unless jobs end meanwhile,
// for what they leave behind is not to lie idle.
func (p *cycleLimiter) pause(now time.Time, took time.Duration, started int) (least, most time.Duration) {
	p.credit = min(p.credit+now.Sub(p.at)/idleShare, idleBurst)
	p.at, took = now, min(took, longestCycle)
	p.usual = min(took, p.usual+(took-p.usual)/8)
	least = max(took, min(took+(largeFactor-1)*(p.usual-largeCycle), longestPause))
	if started > 0 {
		if took > shortCycle {
			return least, least
		}
		return 0, 0
	}
	p.credit = max(p.credit-took, -took)
	if p.credit >= 0 {
		return 0, 0
	}
	return least, max(least, min(-p.credit*idleShare, longestRest))
}
