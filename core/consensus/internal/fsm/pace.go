package fsm

import (
	"io"
	"time"
)

// The snapshot of a long queue keeps a CPU busy for seconds, and requests wait meanwhile on a small controller. So one
// that takes longer than fullSpeedTime pauses after each slice of work.
const (
	fullSpeedTime = 500 * time.Millisecond
	workSlice     = time.Millisecond
	pauseFactor   = 3                     // the pause, in durations of the slice
	longestPause  = 10 * time.Millisecond // a longer slice has mostly waited, for the CPU or the disk
)

// pacedState is a state that is written with pauses, except while urgent returns true.
type pacedState struct {
	state  Snapshot
	urgent func() bool
}

// WriteTo implements Snapshot.
func (s pacedState) WriteTo(w io.Writer) (int64, error) {
	return s.state.WriteTo(&pacedWriter{out: w, urgent: s.urgent, sliceStart: time.Now().Add(fullSpeedTime)})
}

type pacedWriter struct {
	out        io.Writer
	urgent     func() bool
	sliceStart time.Time
}

func (w *pacedWriter) Write(b []byte) (int, error) {
	if worked := time.Since(w.sliceStart); worked >= workSlice && !w.urgent() {
		time.Sleep(min(pauseFactor*worked, longestPause))
		w.sliceStart = time.Now()
	}
	return w.out.Write(b)
}
