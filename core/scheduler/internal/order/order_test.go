package order

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestLineMatchesASortedSlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var line Line[int]
	var want []int
	for round := range 300 {
		for range 100 {
			item := 1 + random.IntN(1<<30)
			if shrinks := round/50%2 == 1; len(want) > 0 && (shrinks || random.IntN(8) == 0) {
				item = want[random.IntN(len(want))]
			}
			at, found := slices.BinarySearch(want, item)
			if found {
				line.Delete(item, cmp.Compare)
				want = slices.Delete(want, at, at+1)
				continue
			}
			if next, wanted := line.Insert(item, cmp.Compare), append(want, 0)[at]; next != wanted {
				t.Fatalf("%d is followed by %d, want %d", item, next, wanted)
			}
			want = slices.Insert(want, at, item)
		}
		if round%70 == 0 {
			line = line[:0]
			for _, item := range want {
				line.Append(item)
			}
		}
		if !slices.Equal(slices.Concat(line...), want) || len(line) > 2+len(want)/(full/8) {
			t.Fatalf("round %d: the line differs, or its %d chunks are too many for %d items", round, len(line), len(want))
		}
	}
}

func TestSorterIsStable(t *testing.T) {
	for _, mask := range []uint32{0, 3, 0x0100_0300, 0xffff_ffff} {
		var s Sorter
		for i := range uint32(1000) {
			s.Items = append(s.Items, Item{Number: i})
		}
		key := func(number uint32) uint32 { return number * 2654435761 & mask }
		want := slices.Clone(s.Items)
		slices.SortStableFunc(want, func(a, b Item) int { return cmp.Compare(key(a.Number), key(b.Number)) })
		if s.By(key); !slices.EqualFunc(s.Items, want, func(a, b Item) bool { return a.Number == b.Number }) {
			t.Errorf("wrong order for keys within %#x", mask)
		}
	}
}
