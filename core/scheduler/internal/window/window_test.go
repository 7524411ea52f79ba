package window

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
)

func TestWindowIsInPriorityOrderAndHasTheFirstJobThatFits(t *testing.T) {
	now := time.Unix(1000, 0)
	source := synthetic.New(now)
	source.Queue[1].Priority += 2 // job 3, which needs all nodes
	source.Queue[3].Priority++    // job 5
	for size, want := range map[int][]core.JobID{1: {3, 5}, 6: {3, 5, 2, 4, 6, 7}} {
		var q eligible.Queue
		var w Window
		q.Update(eligible.Scope{Source: source, Now: now})
		w.Select(&q, Options{Size: size})
		var got []core.JobID
		for _, c := range w.Jobs {
			got = append(got, c.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("a window of %d has the jobs %v, want %v", size, got, want)
		}
	}
}
