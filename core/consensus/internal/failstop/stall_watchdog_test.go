package failstop

import (
	"testing"
	"time"
)

func TestTimeWithoutACPUDoesNotCountAsAStall(t *testing.T) {
	for gap, want := range map[time.Duration]time.Duration{20 * time.Millisecond: time.Minute, 400 * time.Millisecond: 6 * time.Second} {
		w := &StallWatchdog{Notice: 750 * time.Millisecond, Tick: 20 * time.Millisecond}
		now := time.Now()
		for range 2 * maxDelays {
			now = now.Add(gap)
			w.noticePause(now)
		}
		if got := w.age(now, now.Add(-time.Minute)); got != want {
			t.Errorf("with a tick every %v, a minute counts as %v, want %v", gap, got, want)
		}
	}
}
