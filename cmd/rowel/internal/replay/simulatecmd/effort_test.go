package simulatecmd

import (
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core/simulation"
)

func TestEstimateHasAtMostTwoDigits(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                 "1 s",
		99 * time.Second:  "99 s",
		100 * time.Second: "2 min",
		99 * time.Minute:  "99 min",
		100 * time.Minute: "2 h",
	} {
		if got := roughly(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

func TestOnlyNativePoliciesAtTheirOwnPaceAreQuick(t *testing.T) {
	r := &replayer{in: &comparison.Input{}, effort: simulation.Effort{Jobs: 1000, Events: 2000, Span: time.Hour, Rows: 1000}}
	native := r.timeOf(&sideWork{side: &side{}, native: true})
	wasm := r.timeOf(&sideWork{side: &side{}})
	paced := r.timeOf(&sideWork{side: &side{pace: &simulation.Pace{}}, native: true})
	if native >= wasm || paced != wasm {
		t.Errorf("native %v, WebAssembly %v, at Slurm's pace %v", native, wasm, paced)
	}
}

func collectorSettings() (percent int, limit int64) {
	percent = debug.SetGCPercent(100)
	debug.SetGCPercent(percent)
	return percent, debug.SetMemoryLimit(-1)
}

func TestSimulationTunesTheCollectorUnlessTheUserHas(t *testing.T) {
	usualPercent, usualLimit := collectorSettings()
	t.Setenv("GOMEMLIMIT", "")
	for value, wantLimit := range map[string]int64{"": simulationHeap, "50": usualLimit} {
		t.Setenv("GOGC", value)
		undo := favourSpeed()
		_, during := collectorSettings()
		undo()
		if percent, limit := collectorSettings(); during != wantLimit || percent != usualPercent || limit != usualLimit {
			t.Errorf("GOGC=%s: the limit is %d, and afterwards %d with %d%%", value, during, limit, percent)
		}
	}
}

func TestProgressWithoutATerminalIsALineEveryInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr strings.Builder
		progress := newRunProgress(&stderr, 2, 50)
		first := progress.of(task{run: 0})
		first(10)
		time.Sleep(progressInterval)
		first(20)
		first(25)
		time.Sleep(progressInterval)
		progress.skip(task{run: 1})
		if got, want := stderr.String(), "rowel: simulated 20% of the jobs\nrowel: simulated 75% of the jobs\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
