package bridge

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/sdk/abi"
	sdkjson "github.com/rowelhq/rowel/sdk/json"
)

// populate sets every field of an ABI value to something other than its zero value.
func populate(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem())
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()).list {
			populate(v.FieldByIndex(f.index))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		populate(key)
		populate(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(7).Convert(v.Type()))
	}
}

// A field that the ABI gains must reach scripts, and be theirs to set, without a change to this package.
func TestEveryFieldOfTheABIPassesThroughLua(t *testing.T) {
	l := lua.NewState()
	defer l.Close()
	r := NewRecords(l, nil)
	for _, want := range []any{new(abi.AutomationRequest), new(abi.AutomationAnswer), new(abi.GateRequest), new(abi.CheckRequest)} {
		populate(reflect.ValueOf(want).Elem())
		text := r.AppendJSON(l, nil, r.ToLua(reflect.ValueOf(want)), 0)
		if standard, _ := json.Marshal(want); !bytes.Equal(text, standard) {
			t.Errorf("%T in Lua is\n%s\nin the ABI\n%s", want, text, standard)
		}
		parsed, err := sdkjson.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		got := reflect.New(reflect.TypeOf(want).Elem())
		if err := Fill(got.Elem(), FromJSON(l, parsed), "value"); err != nil || !reflect.DeepEqual(got.Interface(), want) {
			t.Errorf("%T from Lua: %+v, %v", want, got.Interface(), err)
		}
	}
}
