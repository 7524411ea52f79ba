package gate

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestCloseScoresGetPrioritiesBetweenTheirNeighboursWhileThereIsRoom(t *testing.T) {
	const step = 1e-9 // too small to change the logarithm
	s, base := newScale([]float64{1 + 100*step, 1, 1}), logarithm(1)
	sitetest.Equal(t, "known scores", []uint32{s.of(1), s.of(1 + 100*step)}, []uint32{base, base + spacing})
	sitetest.Equal(t, "unknown ones", []uint32{s.of(1 + 200*step), s.of(1 + step), s.of(2)}, []uint32{base + spacing, base, logarithm(2)})
	var inserted []bool
	for _, steps := range []float64{50, 50, 40, 30, 20, 10} {
		inserted = append(inserted, s.insert(1+steps*step))
	}
	sitetest.Equal(t, "inserted", inserted, []bool{true, true, true, true, true, false})
	sitetest.Equal(t, "priorities", s.priorities, []uint32{base, base + 1, base + 2, base + 4, base + 8, base + spacing})
	sitetest.Equal(t, "a lower score", []any{s.insert(1 - step), s.of(1 - step)}, []any{true, base - spacing})
	sitetest.Equal(t, "one below that", s.of(1-2*step), base-spacing)
}

func TestNewScoreChangesOtherPrioritiesOnlyIfItHasNoRoom(t *testing.T) {
	s := newSite(t, 1)
	scores := map[any]float64{1: 2}
	s.rule("a", scoringBy(scores), abi.InputScoring)
	var scorer Scorer
	var priorities []uint32
	add := func(score float64) (isSame bool) {
		before := scorer.Scores
		scores[int(s.Submit())] = score
		s.score(&scorer)
		priorities = nil
		for job := range s.View().Pending() {
			priority, _, _ := scorer.Scores.Priority(job, core.DefaultPartition)
			priorities = append(priorities, priority)
		}
		return scorer.Scores == before
	}
	add(2)
	sitetest.Equal(t, "a whole score", []any{add(0), priorities}, []any{true, []uint32{core.BasePriority + 2, 0}})
	sitetest.Equal(t, "a fraction", []any{add(0.5), priorities}, []any{false, []uint32{logarithm(2), core.BasePriority, logarithm(0.5)}})
	var kept []bool
	for _, steps := range []float64{100, 50, 40, 30, 20, 10} {
		kept = append(kept, add(0.5+steps*1e-9))
	}
	sitetest.Equal(t, "the scale is kept", kept, []bool{true, true, true, true, true, false})
	sitetest.Equal(t, "distinct priorities", len(slices.Compact(slices.Sorted(slices.Values(priorities)))), 9)
}

func TestPriorityOfAWholeScoreIsWithinTheRange(t *testing.T) {
	s := &Scores{table: newTable()}
	sitetest.Equal(t, "priorities", []uint32{s.priorityOf(-1e18), s.priorityOf(1e18)}, []uint32{1, cluster.TopPriority - 1})
}

func TestVeryLongQueueIsScoredInPartsAndFollowsTheCountsLater(t *testing.T) {
	inQueue(t, func(q *queue) {
		q.scorer.Background = true
		for range maxNewJobs / 1000 {
			q.submit(1000, core.JobSpec{})
		}
		sitetest.Equal(t, "is short", isShort(q.store.View()), true)
		q.submit(1, core.JobSpec{})
		sitetest.Equal(t, "is short with one more", isShort(q.store.View()), false)
		q.update(0)
		q.has(maxNewJobs, 1)
		q.has(maxNewJobs+1, 0)
		q.update(0)
		q.has(maxNewJobs+1, 1)
	})
}
