package memory

import (
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

func TestUsageTakesTheLowerLimit(t *testing.T) {
	for name, c := range map[string]struct {
		system system
		want   Usage
		full   bool
	}{
		"cgroup":       {system{cgroup: 1000, available: 8000, foreign: 100}, Usage{500, 1000, true}, true},
		"busy machine": {system{cgroup: 4000, available: 700}, Usage{400, 700, false}, true},
		"no cgroup":    {system{cgroup: unknown, available: 8000}, Usage{400, 8000, false}, false},
	} {
		if got := c.system.usage(heap{live: 400}); got != c.want || got.Full() != c.full {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestReadingsArePlausible(t *testing.T) {
	s, h := readSystem(), readHeap()
	if s.machine == unknown || s.available <= 0 || h.resident <= 0 || h.live > h.resident {
		t.Errorf("read %+v and %+v", s, h)
	}
}

func TestEnvironmentOverridesTheCollectorsSettings(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(5 << 30))
	for _, c := range []struct {
		gogc, gomemlimit string
		percent          int
		limit            int64
	}{{"77", "5GiB", 77, 5 << 30}, {"", "", 50, 3<<30 - 100}} {
		t.Setenv("GOGC", c.gogc)
		t.Setenv("GOMEMLIMIT", c.gomemlimit)
		g := &Governor{system: system{cgroup: 4 << 30, machine: 8 << 30, available: 8 << 30, foreign: 100}}
		g.pace(heap{live: 64 << 20})
		g.adjust(heap{live: 64 << 20})
		if percent, limit := debug.SetGCPercent(77), debug.SetMemoryLimit(-1); percent != c.percent || limit != c.limit {
			t.Errorf("%+v: GOGC is %d and GOMEMLIMIT %d", c, percent, limit)
		}
	}
}

func TestGarbageShrinksRelativeToAGrowingHeap(t *testing.T) {
	for mib, want := range map[int64]int{0: 400, 20: 300, 64: 50, 2000: 30} {
		if got := gcPercent(mib << 20); got != want {
			t.Errorf("GOGC for %d MiB is %d, want %d", mib, got, want)
		}
	}
}

func TestReplayMayLeaveMoreGarbage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	t.Setenv("GOGC", "")
	for _, tc := range []struct {
		catchingUp bool
		liveMiB    int64
		want       int
	}{{true, 512, 80}, {true, 1280, 50}, {true, 4096, 30}, {true, 0, 400}, {false, 512, 30}} {
		g := Governor{CatchingUp: func() bool { return tc.catchingUp }}
		g.pace(heap{live: tc.liveMiB << 20})
		if got := debug.SetGCPercent(77); got != tc.want {
			t.Errorf("%+v: GOGC is %d", tc, got)
		}
	}
}

func TestANewLeaderCollectsRarelyAtFirst(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	t.Setenv("GOGC", "")
	synctest.Test(t, func(t *testing.T) {
		var g Governor
		go func() { _ = g.TakeOver(t.Context()) }()
		for _, want := range []int{80, 30} {
			time.Sleep(9 * time.Second)
			g.pace(heap{live: 2 << 30})
			if got := debug.SetGCPercent(77); got != want {
				t.Errorf("GOGC is %d, want %d", got, want)
			}
		}
	})
}

func TestGarbageIsReturnedOnlyWhenIdle(t *testing.T) {
	var g Governor
	h, now := heap{live: 50 << 20}, time.Now()
	for range 100 {
		if h.allocated += 1 << 20; g.due(h, false, now) {
			t.Fatal("a busy process collects")
		}
	}
	for n := 1; n <= idleTicks; n++ {
		if got := g.due(h, false, now); got != (n == idleTicks) {
			t.Fatalf("after %d idle ticks: %v", n, got)
		}
	}
	if g.collected = h.allocated; g.due(h, false, now) {
		t.Error("it collects without new garbage")
	}
	if !g.due(h, true, now) {
		t.Error("a full process does not look for freed memory")
	}
	if g.restUntil = now.Add(time.Second); g.due(h, true, now) {
		t.Error("it collects without a rest")
	}
}
