package transport

import (
	"sync"
	"time"
)

// RestFactor is the pause before a periodic handshake is repeated, as a multiple of the time that it took.
const RestFactor = 10

// handshakeLoad knows the outgoing handshakes that have connected, by address. The zero value is ready.
type handshakeLoad struct {
	mu sync.Mutex
	of map[string]addressLoad // guarded by mu
}

type addressLoad struct {
	running   int
	restUntil time.Time
}

// IsBusy reports whether a handshake with an address is in progress, or was slow a moment ago. Periodic callers skip
// their turn then. Otherwise their TLS handshakes pile up on a slow peer, until all of them and Raft's own time out.
func (s *Stream) IsBusy(address string) bool {
	s.load.mu.Lock()
	defer s.load.mu.Unlock()
	load := s.load.of[address]
	return load.running > 0 || time.Now().Before(load.restUntil)
}

// begin counts a handshake until end is called. No rest follows a failure: a controller that has just restarted with an
// empty disk must hear of its cluster before it forms another.
func (l *handshakeLoad) begin(address string) (end func(answered bool)) {
	began := time.Now()
	l.update(address, func(load *addressLoad) { load.running++ })
	return func(answered bool) {
		l.update(address, func(load *addressLoad) {
			load.running--
			load.restUntil = time.Time{}
			if answered {
				load.restUntil = time.Now().Add(RestFactor * time.Since(began))
			}
		})
	}
}

func (l *handshakeLoad) update(address string, change func(*addressLoad)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = make(map[string]addressLoad)
	}
	load := l.of[address]
	change(&load)
	l.of[address] = load
	if len(l.of) > maxCachedPeers && load.running == 0 {
		delete(l.of, address)
	}
}
