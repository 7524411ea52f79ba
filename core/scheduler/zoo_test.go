package scheduler_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// guest is a plugin in the real host as the scheduler sees one. The zoo takes the picture's seed as what to do.
type guest struct {
	*plugin.Plugin
	seed uint64
}

func (g guest) Name() string { return g.Manifest().Name + "@" + g.Manifest().Version }

func (g guest) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	asked := *picture
	asked.Seed = g.seed
	return g.Plugin.Cycle(ctx, &asked)
}

func (g guest) Strike(kind string, cause error) { g.Plugin.Strike(plugin.FaultKind(kind), cause) }

// Whatever a guest does, the fallback decides the same cycle, the strike has its own kind, no
// node holds more than it has, and the memory is given back.
func TestZooOfBadGuestsNeverStopsScheduling(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "core/plugin/testdata/zoo")
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	load := func(deadline time.Duration) *plugin.Plugin {
		zoo, err := host.Load(t.Context(), "zoo", module, plugin.Limits{Memory: 128 << 20, Deadline: deadline, Strikes: 1000})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = zoo.Close(context.Background()) })
		return zoo
	}
	// Only who never answers is to miss the deadline, however busy the machine is.
	patient, hasty := load(time.Minute), load(500*time.Millisecond)
	fallback := newPolicy("fallback@1.0.0", firstFit)
	run := func(t *testing.T, seed uint64, strike string) {
		zoo := patient
		if strings.Contains(strike, "deadline") {
			zoo = hasty
		}
		c := newCluster(t, size(4, 0), size(4, 0))
		jobs := []core.JobID{c.submit(3), c.submit(2), c.submit(1), c.submit(4)}
		out, err := c.scheduler(scheduler.Config{}, guest{zoo, seed}, fallback).Cycle(t.Context())
		if err != nil || !out.FellBack || out.Fault == nil {
			t.Fatalf("%v, outcome %+v", err, out)
		}
		if last := zoo.Stats().LastStrike; !slices.Contains(strings.Fields(strike), string(last.Kind)) {
			t.Errorf("the strike is %+v, want kind %s", last, strike)
		}
		for _, id := range jobs[:3] {
			if job := c.job(id); job.State != core.JobRunning || job.PlacedBy().Policy != "fallback@1.0.0" {
				t.Errorf("job %d is %v by %q, want RUNNING by the fallback", id, job.State, job.PlacedBy().Policy)
			}
		}
		for node := range c.store.View().Nodes() {
			if !node.Allocated.FitsIn(node.Capacity) {
				t.Errorf("node %s of %v holds %v", node.Name, node.Capacity, node.Allocated)
			}
		}
	}
	everything := map[string]struct {
		seed   uint64
		strike string
	}{
		"a panic": {1, "trap"}, "an endless loop": {2, "deadline"}, "an exit": {3, "exit"}, "a hoard": {4, "memory"},
		"3 GiB at once": {16, "memory"}, "recursion without end": {13, "memory deadline"}, // whichever is first
		"its own memory": {17, "trap"},
		"garbage":        {5, "malformed"}, "30 MiB of zeros": {7, "malformed"}, "an answer outside": {8, "malformed"},
		"an answer of 2 GiB": {9, "output"}, "no answer": {12, "malformed"}, "an endless log": {6, "deadline"},
		"a job that is not": {10, "malformed"}, "a node that is not": {22, "malformed"}, "a kind that is not": {23, "malformed"},
		"another cycle": {24, "malformed"}, "a job twice": {19, "duplicate-start"}, "a node twice": {21, "wrong-nodes"},
		"more than a node has": {20, "oversubscription"},
	}
	for name, bad := range everything {
		t.Run(name, func(t *testing.T) { run(t, bad.seed, bad.strike) })
	}
	t.Run("right for a thousand cycles", func(t *testing.T) {
		honest := newCluster(t, size(4, 0))
		honest.submit(1)
		s := honest.scheduler(scheduler.Config{}, guest{patient, 18}, fallback)
		for cycle := range 1000 {
			if out, err := s.Cycle(t.Context()); err != nil || out.FellBack {
				t.Fatalf("cycle %d: %v, %+v", cycle, err, out)
			}
		}
		run(t, 18, "oversubscription")
	})
	// The first time takes what the process keeps for itself, and the allocator may still grow once or twice. A
	// leak grows every time.
	for again := 0; ; again++ {
		before := resident(t)
		for _, bad := range everything {
			run(t, bad.seed, bad.strike)
		}
		after := resident(t)
		if after <= before+before/10 {
			break
		}
		if again == 3 {
			t.Fatalf("the process has %d MiB, before it met the zoo again it had %d MiB", after>>20, before>>20)
		}
	}
}

// resident is the memory that this process has.
func resident(t *testing.T) int64 {
	t.Helper()
	debug.FreeOSMemory()
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Fatal(err)
	}
	pages, err := strconv.ParseInt(string(bytes.Fields(text)[1]), 10, 64)
	if err != nil {
		t.Fatal(fmt.Errorf("read statm: %w", err))
	}
	return pages * int64(os.Getpagesize())
}
