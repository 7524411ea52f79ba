package activation

import (
	"reflect"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// effectOf returns an amendment without the fields that already have that value in the request shown.
func effectOf(set *abi.Amendment, shown *abi.Submission) *abi.Amendment {
	if set == nil {
		return nil
	}
	effect := *set
	for field, value := range reflect.ValueOf(&effect).Elem().Fields() {
		if !value.IsNil() && reflect.DeepEqual(value.Elem().Interface(), reflect.ValueOf(shown).Elem().FieldByName(field.Name).Interface()) {
			value.SetZero()
		}
	}
	return &effect
}

// merge adds one amendment to another. Where they disagree, the lower limit, the higher nice value and the later
// begin time win; otherwise the first value does.
func merge(to, set *abi.Amendment) {
	if set == nil {
		return
	}
	for field, next := range reflect.ValueOf(set).Elem().Fields() {
		kept := reflect.ValueOf(to).Elem().FieldByIndex(field.Index)
		if !next.IsNil() && (kept.IsNil() || stricter(field.Name, next.Elem(), kept.Elem())) {
			kept.Set(next)
		}
	}
}

func stricter(field string, a, b reflect.Value) bool {
	switch field {
	case "Nice":
		return a.Uint() > b.Uint()
	case "Begin":
		return a.Int() > b.Int()
	}
	return a.CanUint() && !a.IsZero() && (b.IsZero() || a.Uint() < b.Uint()) // 0 is unlimited
}

// union returns the sorted names that are in either list.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
