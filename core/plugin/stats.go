package plugin

import (
	"maps"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// Stats counts a plugin's calls and failures since it was loaded.
type Stats struct {
	Cycles       uint64               // calls, including failed ones
	Strikes      map[FaultKind]uint64 // faults, and failures reported through Strike
	LastStrike   *StrikeRecord        // nil: none yet
	Total        time.Duration        // wall time of all calls
	LastDuration time.Duration        // of the last call
	LastFuel     int64                // fuel that the last call used, even if it failed
	FuelLimit    int64                // fuel that one call may use
	Instances    uint64               // started so far
	MemoryPages  uint32               // the instance's 64 KiB pages after its last successful call
	Open         bool                 // the circuit breaker is open
}

// StrikeRecord describes one failure.
type StrikeRecord struct {
	Kind  FaultKind
	Cause string
	Time  time.Time
}

// statsRecorder holds the statistics under a lock of their own, so that readers do not wait for a call.
type statsRecorder struct {
	mu    sync.Mutex
	stats Stats // guarded by mu
}

func (l *statsRecorder) change(f func(*Stats)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(&l.stats)
}

func (l *statsRecorder) recordFailure(kind FaultKind, cause error) {
	l.change(func(s *Stats) {
		lazymap.Set(&s.Strikes, kind, s.Strikes[kind]+1)
		s.LastStrike = &StrikeRecord{Kind: kind, Cause: cause.Error(), Time: time.Now()}
	})
}

func (l *statsRecorder) read() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Strikes = maps.Clone(s.Strikes)
	return s
}
