package consensus

import (
	"testing"
	"time"
)

func TestStallNoticeGrowsWithTheHeartbeatTimeout(t *testing.T) {
	const ms = time.Millisecond
	for heartbeat, want := range map[time.Duration]time.Duration{50 * ms: 750 * ms, 500 * ms: 750 * ms, 1000 * ms: 1500 * ms, time.Minute: 2500 * ms} {
		if got := (Timing{Heartbeat: heartbeat, Stall: 5 * time.Second}).notice(); got != want {
			t.Errorf("heartbeat timeout %v: %v, want %v", heartbeat, got, want)
		}
	}
}
