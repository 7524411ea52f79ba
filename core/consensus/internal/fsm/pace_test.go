package fsm

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// slowState takes a millisecond for each byte.
type slowState int

func (s slowState) WriteTo(w io.Writer) (int64, error) {
	for range s {
		time.Sleep(time.Millisecond)
		if _, err := w.Write([]byte{1}); err != nil {
			return 0, err
		}
	}
	return int64(s), nil
}

func TestLongSnapshotIsPacedUnlessItIsAwaited(t *testing.T) {
	const never = time.Hour
	for name, test := range map[string]struct {
		state              slowState
		awaitedAfter, want time.Duration
	}{
		"short":         {500, never, 500 * time.Millisecond},
		"long":          {1500, never, 4500 * time.Millisecond},
		"backup":        {1500, 0, 1500 * time.Millisecond},
		"awaited later": {1500, 2500 * time.Millisecond, 3000 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			began := time.Now()
			_, err := pacedState{test.state, func() bool { return time.Since(began) >= test.awaitedAfter }}.WriteTo(&out)
			if took := time.Since(began); err != nil || took != test.want || out.Len() != int(test.state) {
				t.Errorf("%s: %d bytes in %v, want %v (error %v)", name, out.Len(), took, test.want, err)
			}
		})
	}
}
