package environ

import (
	"slices"
	"testing"
)

func TestLastValueOfExactlyThatNameCounts(t *testing.T) {
	list := []string{"A=1", "B=", "A=2=3", "AB=4", "C"}
	if got := Get(list, "A"); got != "2=3" {
		t.Errorf("A is %q", got)
	}
	for name, want := range map[string]bool{"B": true, "C": false} {
		if value, set := Lookup(list, name); value != "" || set != want {
			t.Errorf("%s is %q, set: %v", name, value, set)
		}
	}
	if got := Without(list, "A"); !slices.Equal(got, []string{"B=", "AB=4", "C"}) || list[0] != "A=1" {
		t.Errorf("%q without A is %q", list, got)
	}
}
