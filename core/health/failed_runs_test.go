package health_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
)

func (w *world) wantWarning(part string) {
	w.t.Helper()
	got := strings.Join(w.monitor.FailedRunWarnings(), "\n")
	if !strings.Contains(got, part) || (part == "") != (got == "") {
		w.t.Errorf("the warnings are %q, want %q", got, part)
	}
}

func TestNodeStartsNothingFromAFailedRunUntilAPass(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("disk", core.Routine{FailAfter: 3})
		w.run()
		synctest.Wait()
		w.word("n1", "disk", core.VerdictUnfit, 1)
		if got := w.monitor.Suspended(w.store.View()); len(got) != 1 || !got["n1"] || w.state("n1") != core.NodeIdle {
			t.Errorf("%v are suspended, and n1 is %s", got, w.state("n1"))
		}
		w.wantWarning("check disk fails on n1, which start no job until it passes; n1: / is full")

		w.word("n1", "disk", core.VerdictFit, 1)
		if got := w.monitor.Suspended(w.store.View()); len(got) != 0 {
			t.Errorf("after a pass, %v are suspended", got)
		}
		w.wantWarning("")
	}, "n1", "n2")
}

func TestFailedRunsStopNoMoreNodesThanTheDrainLimit(t *testing.T) {
	nodes := []string{"n1", "n2", "n3", "n4", "n5", "n6"}
	bubble(t, func(t *testing.T, w *world) {
		w.check("disk", core.Routine{FailAfter: 3})
		w.run()
		synctest.Wait()
		w.word("n6", "disk", core.VerdictUnfit, 3)
		for _, node := range nodes[:5] {
			w.word(node, "disk", core.VerdictUnfit, 1)
		}
		if got := w.monitor.Suspended(w.store.View()); len(got) != 2 || w.state("n6") != core.NodeDrained {
			t.Errorf("%v are suspended, and n6 is %s", got, w.state("n6"))
		}
	}, nodes...)
}

func TestCheckOnProbationOnlyWarnsUntilItHasPassedOnTheNode(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("gpu", core.Routine{FailAfter: 1, Probation: true})
		w.run()
		synctest.Wait()
		w.word("n2", "gpu", core.VerdictFit, 1)
		w.word("n1", "gpu", core.VerdictUnfit, 5)
		isSuspended := w.monitor.Suspended(w.store.View())["n1"]
		if failing := w.monitor.FailingChecks("n1"); isSuspended || len(failing) > 0 || w.state("n1") != core.NodeIdle {
			t.Errorf("n1 is %s, suspended: %t, and fails %v", w.state("n1"), isSuspended, failing)
		}
		w.wantWarning("check gpu fails on n1, and only warns until it has passed there once")

		w.word("n1", "gpu", core.VerdictFit, 1)
		w.register("n1", "agent-2") // with a new spool
		w.register("n1", "agent-1")
		w.word("n1", "gpu", core.VerdictUnfit, 1)
		if w.state("n1") != core.NodeDrained {
			t.Errorf("after a pass, a failure leaves n1 %s", w.state("n1"))
		}
	}, "n1", "n2")
}
