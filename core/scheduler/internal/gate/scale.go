package gate

import (
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// The logarithm gives each doubling of a score so many priorities, from the smallest score that differs from 0.
const (
	stepsPerDoubling = 10_000
	smallestScore    = 0x1p-40
)

// spacing is the least distance between the priorities of a new scale, which leaves room for later scores.
const spacing = 16

// maxRescaled is the size of the largest scale that is made again for a score which has no room. In a larger one, that
// score ties with its neighbour until all jobs are scored again.
const maxRescaled = 100_000

// scale gives each score of the queue a priority of its own, in the same order. That is near the score's logarithm, so
// it changes little with the other jobs.
type scale struct {
	scores     []float64 // ascending
	priorities []uint32
}

func logarithm(score float64) uint32 {
	steps := math.Round(stepsPerDoubling * math.Log2(1+math.Abs(score)/smallestScore))
	return uint32(core.BasePriority + math.Copysign(min(steps, core.BasePriority-1), score))
}

// newScale takes ownership of the scores.
func newScale(scores []float64) *scale {
	slices.Sort(scores)
	s := &scale{scores: slices.Compact(scores)}
	least := uint32(1)
	for _, score := range s.scores {
		priority := min(max(logarithm(score), least), cluster.TopPriority-1)
		s.priorities = append(s.priorities, priority)
		least = priority + spacing
	}
	return s
}

// of returns the priority of a score, or for an unknown one that of its neighbour.
func (s *scale) of(score float64) uint32 {
	at, found := slices.BinarySearch(s.scores, score)
	if found {
		return s.priorities[at]
	}
	low, high := s.bounds(at)
	return min(max(logarithm(score), low), max(high, low))
}

// bounds returns the priorities on both sides of a position.
func (s *scale) bounds(at int) (low, high uint32) {
	low, high = 1, cluster.TopPriority-1
	if at > 0 {
		low = s.priorities[at-1]
	}
	if at < len(s.scores) {
		high = s.priorities[at]
	}
	return low, high
}

// insert gives a score a priority between those of its neighbours, and reports whether there is one.
func (s *scale) insert(score float64) bool {
	at, found := slices.BinarySearch(s.scores, score)
	if found {
		return true
	}
	low, high := s.bounds(at)
	margin := min((high-low)/2, spacing)
	if margin == 0 {
		return false
	}
	priority := min(max(logarithm(score), low+margin), high-margin)
	s.scores = slices.Insert(s.scores, at, score)
	s.priorities = slices.Insert(s.priorities, at, priority)
	return true
}
