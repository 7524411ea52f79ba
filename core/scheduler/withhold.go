package scheduler

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Reasons are only told to people, while each write of them is an entry of the log that
// submissions wait behind. So the first is written at once, and those that come soon
// after it together: they are owed until a cycle that is forced.

// reasonsDue returns the reasons to write in this cycle, or none and owes them.
func (s *Scheduler) reasonsDue(force bool) []core.Wait {
	waits := s.picture.waits
	if !s.due(force) {
		s.owed = s.owed || len(waits) > 0
		return nil
	}
	s.owed = false
	if len(waits) > 0 {
		s.written = s.clock()
	}
	return waits
}

// due reports whether it is time to write what is only told to people.
func (s *Scheduler) due(force bool) bool {
	since := s.clock().Sub(s.written)
	return !s.config.SkipReasons && (force || since < 0 || since >= s.config.ReasonInterval)
}

// reasonsIn returns how long it is until reasons are due that were held back, a very
// long time if none were.
func (s *Scheduler) reasonsIn() time.Duration {
	if !s.owed {
		return math.MaxInt64
	}
	return s.written.Add(s.config.ReasonInterval).Sub(s.clock())
}
