package activation

import (
	"iter"
	"reflect"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/sdk/abi"
)

// effectOf returns an amendment without the fields that already have that value in the request shown.
func effectOf(set *abi.Amendment, shown *abi.Submission) *abi.Amendment {
	if set == nil {
		return nil
	}
	effect := *set
	for i, value := range amendedIn(&effect) {
		if reflect.DeepEqual(value.Elem().Interface(), reflect.ValueOf(shown).Elem().FieldByIndex(shownFields()[i].Index).Interface()) {
			value.SetZero()
		}
	}
	return &effect
}

// amendedIn yields the fields that an amendment sets, by index. reflect.Value.Fields would describe all the others too.
func amendedIn(set *abi.Amendment) iter.Seq2[int, reflect.Value] {
	return func(yield func(int, reflect.Value) bool) {
		fields := reflect.ValueOf(set).Elem()
		for i := range fields.NumField() {
			if value := fields.Field(i); !value.IsNil() && !yield(i, value) {
				return
			}
		}
	}
}

// shownFields returns, for each field of an Amendment, that of a Submission with the same name.
var shownFields = sync.OnceValue(func() (fields []reflect.StructField) {
	for amended := range reflect.TypeFor[abi.Amendment]().Fields() {
		shown, _ := reflect.TypeFor[abi.Submission]().FieldByName(amended.Name)
		fields = append(fields, shown)
	}
	return fields
})

// merge adds one amendment to another. Where they disagree, the lower limit, the higher nice value and the later
// begin time win; otherwise the first value does.
func merge(to, set *abi.Amendment) {
	if set == nil {
		return
	}
	for i, next := range amendedIn(set) {
		if kept := reflect.ValueOf(to).Elem().Field(i); kept.IsNil() || stricter(shownFields()[i].Name, next.Elem(), kept.Elem()) {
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
