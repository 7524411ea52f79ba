package bisect

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"
)

// search returns the culprits among the numbers below n, of which each thousand has its own owner, and the failed calls.
func search(s Search[int], n int, fails func(shown map[int]bool) bool) (culprits []int, failures int) {
	s.Owner = func(item int) string { return strconv.Itoa(item / 1000) }
	s.Try = func(shown map[int]bool) error {
		if !fails(shown) {
			return nil
		}
		failures++
		return errors.New("trap")
	}
	items := make([]int, n)
	for i := range items {
		items[i] = i
	}
	culprits = slices.Sorted(maps.Keys(s.Culprits(items)))
	return culprits, failures
}

func anyOf(items ...int) func(map[int]bool) bool {
	return func(shown map[int]bool) bool {
		return slices.ContainsFunc(items, func(item int) bool { return shown[item] })
	}
}

func TestCulpritsAreTheWholeCause(t *testing.T) {
	for name, test := range map[string]struct {
		items int
		fails func(map[int]bool) bool
		want  []int
	}{
		"two items":           {7, anyOf(1, 6), []int{1, 6}},
		"the only item":       {1, anyOf(0), []int{0}},
		"three owners":        {8000, anyOf(1, 2, 3001, 7999), []int{1, 2, 3001, 7999}},
		"four owners":         {8000, anyOf(1, 1001, 3001, 7999), nil},
		"only beside another": {8, func(shown map[int]bool) bool { return shown[1] && len(shown) > 1 }, []int{1}},
		"no item too":         {7, func(shown map[int]bool) bool { return len(shown) == 0 || shown[1] }, nil},
		"too many":            {9, func(shown map[int]bool) bool { return len(shown) > 6 || shown[1] }, nil},
	} {
		if got, _ := search(Search[int]{Budget: time.Hour}, test.items, test.fails); !slices.Equal(got, test.want) {
			t.Errorf("%s: found %v", name, got)
		}
	}
}

// A failing call may last until the plugin's deadline.
func TestSearchMakesFewFailingCalls(t *testing.T) {
	spent := Search[int]{Budget: -1}
	if got, failures := search(spent, 10_000, anyOf(4321)); !slices.Equal(got, []int{4321}) || failures > 14 {
		t.Errorf("one item: found %v with %d failures", got, failures)
	}
	if got, failures := search(spent, 10_000, func(shown map[int]bool) bool { return len(shown) > 0 }); got != nil || failures > 6 {
		t.Errorf("every item: found %d with %d failures", len(got), failures)
	}
	ofOneOwner := func(shown map[int]bool) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(shown)), func(item int) bool { return item/1000 == 4 })
	}
	if got, failures := search(spent, 10_000, ofOneOwner); len(got) != 1000 || got[0] != 4000 || failures > minFailures+1 {
		t.Errorf("one owner's items: found %d with %d failures", len(got), failures)
	}
	spent.Likely = func(item int) bool { return item == 4321 }
	if got, failures := search(spent, 10_000, anyOf(4321)); len(got) != 1 || failures != 1 {
		t.Errorf("a likely item: found %v with %d failures", got, failures)
	}
}
