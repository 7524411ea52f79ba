package core

import (
	"slices"
	"testing"
)

func TestCPUListIsSortedWithoutDuplicates(t *testing.T) {
	if got, err := ParseCPUList("8,0-2,1\n"); err != nil || !slices.Equal(got, []uint32{0, 1, 2, 8}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func FuzzParseCPUList(f *testing.F) {
	for _, seed := range []string{"0-3,8", "", "3-1", "0-65535,0-65535,0-65535", "1,"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if ids, err := ParseCPUList(text); !slices.IsSorted(ids) || err != nil && ids != nil {
			t.Errorf("got %v, %v", ids, err)
		}
	})
}
