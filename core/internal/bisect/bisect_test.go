package bisect

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"
)

func TestCulpritsAreTheWholeCause(t *testing.T) {
	items := []int{1, 2, 3, 4, 5, 6, 7}
	for name, test := range map[string]struct {
		fails func([]int) bool
		want  []int
	}{
		"two items":   {func(part []int) bool { return slices.Contains(part, 1) || slices.Contains(part, 6) }, []int{1, 6}},
		"every item":  {func(part []int) bool { return len(part) > 0 }, nil},
		"no item too": {func(part []int) bool { return len(part) == 0 || slices.Contains(part, 1) }, nil},
		"too many":    {func(part []int) bool { return len(part) > 4 || slices.Contains(part, 1) }, nil},
	} {
		found := Culprits(items, time.Hour, func(part []int) error {
			if test.fails(part) {
				return errors.New("trap")
			}
			return nil
		})
		if got := slices.Sorted(maps.Keys(found)); !slices.Equal(got, test.want) {
			t.Errorf("%s: found %v", name, got)
		}
	}
}
