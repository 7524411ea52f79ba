package bridge

import (
	"fmt"
	"math"
	"reflect"

	lua "github.com/yuin/gopher-lua"
)

// Fill sets a value of the ABI from a Lua value, which an error calls path. It ignores nothing.
func Fill(to reflect.Value, from lua.LValue, path string) error {
	if same := reflect.ValueOf(from); same.Type() == to.Type() {
		to.Set(same)
		return nil
	}
	if rec := RecordOf(from); rec != nil && rec.Type() == to.Type() {
		to.Set(rec.Value)
		return nil
	}
	table, isTable := from.(*lua.LTable)
	expected := "a table"
	switch to.Kind() {
	case reflect.Pointer:
		if to.Type() == reflect.TypeFor[*lua.LFunction]() {
			expected = "a function"
		} else if to.Type() != reflect.TypeFor[*lua.LTable]() {
			to.Set(reflect.New(to.Type().Elem()))
			return Fill(to.Elem(), from, path)
		}
	case reflect.Struct:
		if isTable {
			return fillStruct(to, table, path)
		}
	case reflect.Map:
		if isTable {
			return fillMap(to, table, path)
		}
	case reflect.Slice:
		if isTable && IsList(table) {
			return fillList(to, table, path)
		}
		expected = "a list"
	default:
		if expected = fillScalar(to, from); expected == "" {
			return nil
		}
	}
	return fmt.Errorf("%s: expected %s, got %s", path, expected, Describe(from))
}

// fillScalar returns "", or the kind of value that it needs.
func fillScalar(to reflect.Value, from lua.LValue) (expected string) {
	number, isNumber := from.(lua.LNumber)
	isInteger := isNumber && math.Trunc(float64(number)) == float64(number) && math.Abs(float64(number)) < 1<<63
	switch {
	case to.Kind() == reflect.String:
		if !lua.LVCanConvToString(from) {
			return "a string"
		}
		to.SetString(from.String())
	case to.Kind() == reflect.Bool:
		if from.Type() != lua.LTBool {
			return "true or false"
		}
		to.SetBool(from == lua.LTrue)
	case to.CanFloat():
		if !isNumber {
			return "a number"
		}
		to.SetFloat(float64(number))
	case to.CanInt():
		if !isInteger || to.OverflowInt(int64(number)) {
			return fmt.Sprintf("an integer of %d bits", to.Type().Bits())
		}
		to.SetInt(int64(number))
	default:
		if !isInteger || number < 0 || to.OverflowUint(uint64(number)) {
			return fmt.Sprintf("a non-negative integer of %d bits", to.Type().Bits())
		}
		to.SetUint(uint64(number))
	}
	return ""
}

func fillStruct(to reflect.Value, from *lua.LTable, path string) error {
	all := fieldsOf(to.Type())
	for key, value := range Pairs(from) {
		index := all.byName[key.String()]
		if index == nil {
			return fmt.Errorf("%s: %w", path, all.unknown(key.String()))
		}
		if err := Fill(to.FieldByIndex(index), value, path+"."+key.String()); err != nil {
			return err
		}
	}
	return nil
}

func fillMap(to reflect.Value, from *lua.LTable, path string) error {
	to.Set(reflect.MakeMap(to.Type()))
	for name, member := range Pairs(from) {
		key, value := reflect.New(to.Type().Key()).Elem(), reflect.New(to.Type().Elem()).Elem()
		if err := Fill(key, name, path); err != nil {
			return err
		}
		if err := Fill(value, member, path+"."+name.String()); err != nil {
			return err
		}
		to.SetMapIndex(key, value)
	}
	return nil
}

func fillList(to reflect.Value, from *lua.LTable, path string) error {
	to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
	for i := range to.Len() {
		if item := from.RawGetInt(i + 1); Fill(to.Index(i), item, "") != nil { // most lists need no path
			return Fill(to.Index(i), item, fmt.Sprintf("%s[%d]", path, i+1))
		}
	}
	return nil
}

// Describe names a value in an error.
func Describe(value lua.LValue) string {
	switch value.Type() {
	case lua.LTString:
		return fmt.Sprintf("%.200q", value.String())
	case lua.LTNil, lua.LTBool, lua.LTNumber:
		return value.String()
	case lua.LTUserData:
		return "a record"
	}
	return "a " + value.Type().String()
}
