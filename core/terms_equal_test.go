package core

import (
	"reflect"
	"testing"
	"time"
)

func TestTermsEqualComparesEveryField(t *testing.T) {
	withValue := func(field int) *Terms {
		terms := new(Terms)
		v := reflect.ValueOf(terms).Elem().Field(field)
		for v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]() {
			v = v.Field(0)
		}
		switch v.Kind() {
		case reflect.Struct:
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
		case reflect.String:
			v.SetString("x")
		case reflect.Bool:
			v.SetBool(true)
		default:
			v.Set(reflect.ValueOf(1).Convert(v.Type()))
		}
		return terms
	}
	for i := range reflect.TypeFor[Terms]().NumField() {
		if set := withValue(i); set.Equal(new(Terms)) || new(Terms).Equal(set) || set.Equal(nil) || !set.Equal(withValue(i)) {
			t.Errorf("Equal does not compare %s by its value", reflect.TypeFor[Terms]().Field(i).Name)
		}
	}
}
