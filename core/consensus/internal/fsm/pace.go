package fsm

import (
	"io"
	"runtime"
	"time"
)

// busyFor is how long a member counts as busy after an entry. A snapshot is not paced for as long at its beginning.
const busyFor = 200 * time.Millisecond

// pacedState writes a state in short turns while entries are being applied. Encoding would otherwise keep a CPU for
// seconds, and on a small machine every call would wait for the others.
type pacedState struct {
	state   io.WriterTo
	applied func() uint64
}

func (s pacedState) WriteTo(w io.Writer) (int64, error) {
	rests := time.Duration(min(3, 7/runtime.GOMAXPROCS(0))) // for each turn; none with 8 CPUs
	began, index := time.Now(), s.applied()
	turn, busyUntil := began, began
	return s.state.WriteTo(writerFunc(func(part []byte) (int, error) {
		if now := s.applied(); now != index && time.Since(began) > busyFor {
			index, busyUntil = now, time.Now().Add(busyFor)
		}
		if time.Now().Before(busyUntil) {
			time.Sleep(min(busyFor, rests*time.Since(turn)))
		}
		turn = time.Now()
		return w.Write(part)
	}))
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(part []byte) (int, error) { return f(part) }
