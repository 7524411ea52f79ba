package core

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSetOperationsAgreeWithLists(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(base uint32) (indices []uint32) {
		for range random.IntN(4) {
			first, step := base+random.Uint32N(30), 1+random.Uint32N(4)
			for i := range random.Uint32N(8) {
				indices = append(indices, first+i*step)
			}
		}
		return indices
	}
	for round := range 5000 {
		base := uint32(round%2) * (maxArrayIndex - 60)
		x, y := draw(base), draw(base)
		if round%3 == 0 {
			y = []uint32{base + random.Uint32N(60)}
		}
		a, b := FoldIndices(slices.Clone(x)), FoldIndices(slices.Clone(y))
		low, high := base+random.Uint32N(60), base+random.Uint32N(60)
		for name, c := range map[string]struct {
			got  IndexSet
			want func(inA, inB bool, index uint32) bool
		}{
			"union":     {a.Union(b), func(inA, inB bool, _ uint32) bool { return inA || inB }},
			"intersect": {a.Intersect(b), func(inA, inB bool, _ uint32) bool { return inA && inB }},
			"minus":     {a.Minus(b), func(inA, inB bool, _ uint32) bool { return inA && !inB }},
			"between":   {a.Between(low, high), func(inA, _ bool, index uint32) bool { return inA && index >= low && index <= high }},
		} {
			var want []uint32
			for index := base; index <= base+60; index++ {
				if c.want(slices.Contains(x, index), slices.Contains(y, index), index) {
					want = append(want, index)
				}
			}
			_, invalid := NewIndexSet(c.got.Ranges())
			if !slices.Equal(slices.Collect(c.got.All()), want) || int(c.got.Len()) != len(want) || invalid != nil {
				t.Fatalf("%s of %v and %v is %v, want %v; %v", name, a, b, c.got, want, invalid)
			}
		}
	}
}

func TestIndicesThatArriveOneByOneBecomeOneRange(t *testing.T) {
	set := FoldIndices([]uint32{0, 2, 4, 6, 8})
	for _, index := range []uint32{7, 1, 5, 3, 9} {
		set = set.Union(FoldIndices([]uint32{index}))
	}
	if set.String() != "0-9" {
		t.Errorf("got %v", set)
	}
}
