package commit

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestSplitBoundsEntriesAndPutsStartsFirst(t *testing.T) {
	wide, half := core.Start{Nodes: make([]string, 2*maxWeight)}, core.Start{Nodes: make([]string, maxWeight/2)}
	var got [][4]int
	for _, part := range split(core.Plan{
		Starts: []core.Start{wide, half, half}, Waits: make([]core.Wait, 1536), State: make([]core.StateChange, 1),
		Preempts: make([]core.Preempt, maxPreempts+1),
	}) {
		got = append(got, [...]int{len(part.State), len(part.Starts), len(part.Waits), len(part.Preempts)})
	}
	want := [][4]int{{1, 1}, {0, 1}, {0, 1, 511}, {0, 0, 1024}, {0, 0, 1}, {3: maxPreempts}, {3: 1}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("state changes, starts, reasons and preemptions of each entry (-want +got):\n%s", diff)
	}
}
