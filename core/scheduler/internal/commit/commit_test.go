package commit

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestSplitBoundsEntriesAndPutsStartsFirst(t *testing.T) {
	wide, half := core.Start{Nodes: make([]string, 2*maxWeight)}, core.Start{Nodes: make([]string, maxWeight/2)}
	var got [][4]int
	for _, part := range (Committer{}).split(core.Plan{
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

func TestSplitKeepsComponentsInOneEntry(t *testing.T) {
	leader, second := core.Start{Job: 1, Nodes: make([]string, maxWeight)}, core.Start{Job: 2, Nodes: make([]string, 1)}
	preempts := append(make([]core.Preempt, maxPreempts), core.Preempt{Start: second})
	parts := Committer{Continues: func(id core.JobID) bool { return id == 2 }}.split(core.Plan{Starts: []core.Start{leader, second}, Preempts: preempts})
	if len(parts) != 2 || len(parts[0].Starts) != 2 || len(parts[1].Preempts) != maxPreempts+1 {
		t.Errorf("got %d entries, want one for the starts and one for the preemptions", len(parts))
	}
}
