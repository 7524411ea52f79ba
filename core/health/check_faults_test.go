package health_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func (w *world) wantFaults(nodes int, fault string) {
	w.t.Helper()
	failed, counts := w.monitor.CheckFaults()
	if len(failed) != min(nodes, 1) || counts["disk"] != float64(nodes) || nodes > 0 && !strings.HasSuffix(failed[0].Fault, fault) {
		w.t.Errorf("got %+v and %v, want %d nodes and %q", failed, counts, nodes, fault)
	}
}

func TestFaultOfACheckCountsWhileItsNodeIsUp(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.check("disk", core.Routine{})
		time.Sleep(time.Hour)
		w.wantFaults(0, "") // it does not lead yet
		w.run()
		w.word("n1", "disk", "", 1)
		w.word("n2", "disk", core.VerdictUnfit, 1)
		faulty := w.words["n1"][0] // a copy, because the monitor reads the report that it was given
		faulty.Fault = "trap"
		w.words["n1"] = []core.CheckReport{faulty}
		w.beat(10*time.Second, "n1", "n2")
		w.wantFaults(1, "node n1: trap")
		w.beat(3*time.Minute, "n2")
		w.wantFaults(0, "")
	}, "n1", "n2")
}

func TestCheckWithoutResultsBecomesOverdue(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.check("disk", core.Routine{})
		w.run()
		w.word("n1", "disk", core.VerdictFit, 1) // n2 never has one
		w.beat(12*time.Minute, "n1", "n2")
		w.wantFaults(0, "")
		w.beat(2*time.Minute, "n1", "n2")
		w.wantFaults(2, "node n2: its result is overdue")
		w.word("n1", "disk", core.VerdictFit, 2)
		w.wantFaults(1, "node n2: its result is overdue")
	}, "n1", "n2")
}

func TestCheckForIdleNodesIsNeverOverdue(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.check("disk", core.Routine{When: core.CheckIdle, Interval: core.Duration(time.Minute)})
		w.run()
		w.beat(time.Hour, "n1")
		w.wantFaults(0, "")
	}, "n1")
}
