package checkup

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// rarely makes a check run once, and then only on request.
func rarely(o *Order) {
	o.Claim, o.Routine = 0, core.Routine{Interval: core.Duration(core.MaxCheckInterval), FailAfter: 3}
}

func TestARequestRunsACheckUntilItsFailureCounts(t *testing.T) {
	n := newNode(t, nil)
	n.Use([]Order{order(t, 7, rarely)})
	before := n.says("fit", verdict(core.VerdictFit))
	if faults := n.RunNow(t.Context()); faults != nil || n.Reports()[0].InARow != before.InARow+1 {
		t.Errorf("a healthy node has the faults %v, and says %+v", faults, n.Reports())
	}
	n.kernel.Store("0.01")
	want := []core.NodeFault{{Node: "n1", Cause: "moody", Reason: "n1 runs 0.01"}}
	if faults := n.RunNow(t.Context()); !slices.Equal(faults, want) || n.Reports()[0].InARow != 3 {
		t.Errorf("it finds %v, and says %+v", faults, n.Reports())
	}
}

func TestARequestLeavesOutChecksThatNeedAnIdleNode(t *testing.T) {
	n := newNode(t, nil)
	n.kernel.Store("0.01")
	n.Use([]Order{order(t, 7)})
	n.says("unfit", verdict(core.VerdictUnfit))
	if faults := n.RunNow(t.Context()); faults != nil {
		t.Error(faults)
	}
}

func TestACheckThatCannotLoadBlamesNoNode(t *testing.T) {
	n := newNode(t, nil)
	n.broken.Store(true)
	n.Use([]Order{order(t, 7, rarely)})
	for n.fetched.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	if faults := n.RunNow(t.Context()); faults != nil {
		t.Error(faults)
	}
}
