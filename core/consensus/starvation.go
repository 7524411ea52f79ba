package consensus

import (
	"slices"
	"time"
)

// maxDelays bounds the record. It covers several minutes of a process that is throttled ten times a second.
const maxDelays = 4096

// starvation records when this process waited for a CPU, as seen from the monitor's late ticks. That time does not
// count towards a stall: the work is slow, not stuck, and the other controllers are often as short of CPU.
type starvation struct {
	delays []delay // the oldest first
	total  time.Duration
}

type delay struct {
	end    time.Time
	before time.Duration // the total of the earlier ones
}

// add records a delay that has just ended.
func (s *starvation) add(now time.Time, length time.Duration) {
	if len(s.delays) == maxDelays {
		s.delays = slices.Delete(s.delays, 0, maxDelays/4)
	}
	s.delays = append(s.delays, delay{now, s.total})
	s.total += length
}

// since returns the total of the delays that ended after t.
func (s *starvation) since(t time.Time) time.Duration {
	i, _ := slices.BinarySearchFunc(s.delays, t.Add(time.Nanosecond), func(d delay, t time.Time) int { return d.end.Compare(t) })
	if i == len(s.delays) {
		return 0
	}
	return s.total - s.delays[i].before
}
