package fsm

import (
	"bytes"
	"io"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// slowState takes ten seconds to encode.
type slowState struct{}

func (slowState) WriteTo(w io.Writer) (n int64, err error) {
	for ; n < 2000 && err == nil; n++ {
		time.Sleep(5 * time.Millisecond)
		_, err = w.Write([]byte{1})
	}
	return n, err
}

func TestSnapshotYieldsOnlyToEntriesOnFewCPUs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, tc := range []struct{ cpus, entries, seconds int }{{2, 0, 10}, {2, 1, 39}, {4, 1, 19}, {8, 1, 10}} {
		runtime.GOMAXPROCS(tc.cpus)
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			began := time.Now()
			_, err := pacedState{slowState{}, func() uint64 { return uint64(tc.entries * out.Len()) }}.WriteTo(&out)
			if took := time.Since(began); err != nil || out.Len() != 2000 || int(took.Seconds()) != tc.seconds {
				t.Errorf("%+v: %d bytes in %v: %v", tc, out.Len(), took, err)
			}
		})
	}
}
