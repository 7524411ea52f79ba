package health_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/health"
)

func TestVerdictBeyondTheDrainLimitWaitsForRoom(t *testing.T) {
	nodes := []string{"n1", "n2", "n3"}
	bubble(t, func(t *testing.T, w *world) {
		w.check("disk", core.Routine{})
		w.run()
		synctest.Wait() // Run forgets what was heard before it
		for _, node := range nodes {
			w.word(node, "disk", core.VerdictUnfit, 3)
		}
		w.beat(time.Minute, nodes...)
		if w.state("n3") != core.NodeIdle || w.monitor.Withheld() != 1 || w.judged != 2 {
			t.Fatalf("n3 is %s, %d withheld, %d commands", w.state("n3"), w.monitor.Withheld(), w.judged)
		}
		w.word("n1", "disk", core.VerdictFit, 3)
		w.beat(10*time.Second, nodes...)
		if w.state("n3") != core.NodeDrained || w.monitor.Withheld() != 0 {
			t.Errorf("after a recovery n3 is %s, %d withheld", w.state("n3"), w.monitor.Withheld())
		}
	}, nodes...)
}

func TestShadowCheckOnlyReports(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		var outcomes []string
		note := func(_ core.PluginKind, a *core.Activation, f core.ShadowFinding) {
			w.mu.Lock()
			defer w.mu.Unlock()
			outcomes = append(outcomes, a.Name+" "+f.Outcome)
		}
		w.monitor = health.New(health.Config{NoteShadow: note}, w.store.View, w, w.clock, hclog.NewNullLogger())
		w.check("disk", core.Routine{})
		w.apply(core.ActivatePlugin{Plugin: core.PluginRef{Name: "disk", Version: "1.0.0"}, Partition: core.ShadowSlot})
		w.run()
		synctest.Wait() // Run forgets what was heard before it
		for _, verdict := range []core.Verdict{core.VerdictUnfit, core.VerdictFit} {
			for _, inARow := range []uint32{2, 3} {
				w.word("n1", core.ShadowSlot, verdict, inARow)
				w.beat(15*time.Second, "n1")
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if !slices.Equal(outcomes, []string{"disk unfit", "disk drain", "disk fit", "disk resume"}) || w.judged != 0 {
			t.Errorf("outcomes %q, %d commands", outcomes, w.judged)
		}
	}, "n1")
}
