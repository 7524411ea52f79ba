package failstop

import (
	"testing"
	"testing/synctest"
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

func TestHungOperationIsNoticedAndThenFatal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := NewOperations(NewLatch(func() {}), nil, nil)
		w := &StallWatchdog{Ops: ops, Timeout: 5 * time.Second, Notice: time.Second, Tick: 100 * time.Millisecond}
		w.Check(nil)
		since, _ := ops.Begin(DeathStalledStore, OperationAppend)
		for time.Since(since) <= w.Timeout {
			time.Sleep(w.Tick)
			w.Check(nil)
			if age := time.Since(since); w.IsStalled() != (age > w.Notice) || ops.Failure.Failed() != (age > w.Timeout) {
				t.Fatalf("after %v: stalled %t, failed %t", age, w.IsStalled(), ops.Failure.Failed())
			}
		}
		if death, _ := ops.Failure.Death(); death.Kind != DeathStalledStore || !death.Since.Equal(since) {
			t.Errorf("%+v", death)
		}
	})
}
