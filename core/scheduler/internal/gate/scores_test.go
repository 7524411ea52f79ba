package gate

import (
	"math"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

var firstJob = &core.Job{ID: 1, Priority: core.BasePriority, Spec: &core.JobSpec{}}

func TestOnlyWholeScoresInRangeAreAddedToTheBase(t *testing.T) {
	const highest = cluster.TopPriority - core.BasePriority - 1
	for value, even := range map[float64]bool{
		7: true, 0.5: false, 1 - core.BasePriority: true, -core.BasePriority: false, highest: true, highest + 1: false,
	} {
		scores := newTable()
		scores.set(place{job: 1}, score{value: value})
		scores.set(place{job: 2}, score{value: 0.5, isDefault: true})
		if scores.uneven == even {
			t.Errorf("%v needs the logarithm: %v", value, scores.uneven)
		}
		priority, got, given := (&Scores{table: scores}).Priority(firstJob, "")
		if even && (!given || got != value || float64(priority) != core.BasePriority+value) {
			t.Errorf("%v gives the priority %d and the score %v", value, priority, got)
		}
	}
}

func TestLogarithmKeepsTheOrderAndTheRange(t *testing.T) {
	priorities := newScale([]float64{-math.MaxFloat64, -1e12, -1, -0.5, 0, 1e-9, 0.5, 0.5000001, 1e12, math.MaxFloat64}).priorities
	distinct := len(slices.Compact(slices.Clone(priorities))) == len(priorities)
	if !slices.IsSorted(priorities) || !distinct || priorities[0] != 1 || priorities[4] != core.BasePriority || priorities[9] != 2*core.BasePriority-1 {
		t.Errorf("the priorities are %v", priorities)
	}
}

func TestJobWithoutAScoreOfItsOwnKeepsItsPriority(t *testing.T) {
	scores := &Scores{table: newTable()}
	scores.set(place{1, "a"}, score{value: 5, isDefault: true})
	scores.set(place{1, "b"}, score{value: 5})
	for partition, want := range map[string]bool{"a": false, "b": true, "c": false} {
		if _, _, given := scores.Priority(firstJob, partition); given != want {
			t.Errorf("in partition %s, a priority is given: %v", partition, given)
		}
	}
}

func TestEqualNodesHaveOneRank(t *testing.T) {
	if got := ranksOf([]float64{1, 5, -2, 5, 1}); !slices.Equal(got, []uint32{2, 0, 4, 0, 2}) {
		t.Errorf("got %v", got)
	}
}
