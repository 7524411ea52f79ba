package bridge

import (
	"math"
	"reflect"
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/json"
)

// MaxNesting is less than the limit of package json, so that what is encoded can be decoded.
const MaxNesting = 64

// DecodeJSON is a Lua function that parses its argument.
func DecodeJSON(l *lua.LState) int {
	value, err := json.Parse([]byte(l.CheckString(1)))
	Must(l, err)
	return interp.Return(l, FromJSON(l, value))
}

// EncodeJSON is a Lua function that returns its argument as JSON.
func (r *Records) EncodeJSON(l *lua.LState) int {
	return interp.Return(l, lua.LString(r.AppendJSON(l, nil, l.CheckAny(1), 0)))
}

// FromJSON converts a value. One of another type than asked for reads as the default, which tells the types apart.
func FromJSON(l *lua.LState, v json.Value) lua.LValue {
	switch number := v.Float(math.NaN()); {
	case !v.Exists():
		return lua.LNil
	case !math.IsNaN(number):
		return lua.LNumber(number)
	case v.Text("") == v.Text("?"):
		return lua.LString(v.Text(""))
	case v.Bool(false) == v.Bool(true):
		return lua.LBool(v.Bool(false))
	}
	table := l.CreateTable(len(v.Items()), len(v.Keys()))
	for i, item := range v.Items() {
		table.RawSetInt(i+1, FromJSON(l, item))
	}
	for key, member := range v.Fields() {
		table.RawSetString(key, FromJSON(l, member))
	}
	return table
}

// AppendJSON encodes a value. The keys of a table are sorted, so equal values have equal texts.
func (r *Records) AppendJSON(l *lua.LState, out []byte, value lua.LValue, depth int) []byte {
	if depth > MaxNesting {
		l.RaiseError("cannot encode as JSON: a table contains itself, or is nested more than %d deep", MaxNesting)
	}
	switch v := value.(type) {
	case *lua.LNilType:
		return append(out, "null"...)
	case lua.LBool:
		return strconv.AppendBool(out, bool(v))
	case lua.LString:
		return json.AppendString(out, string(v))
	case lua.LNumber:
		if v-v != 0 {
			l.RaiseError("cannot encode %s as JSON", v)
		}
		return strconv.AppendFloat(out, float64(v), 'f', -1, 64)
	case *lua.LTable:
		return r.appendTable(l, out, v, depth+1)
	}
	rec := RecordOf(value)
	if rec == nil {
		l.RaiseError("cannot encode a %s as JSON", value.Type())
	}
	out = append(out, '{')
	for _, f := range fieldsOf(rec.Type()).list {
		member := rec.FieldByIndex(f.index)
		if !f.optional || !member.IsZero() && (member.Kind() != reflect.Slice || member.Len() > 0) {
			out = r.AppendJSON(l, json.AppendField(out, f.name), r.ToLua(member), depth+1)
		}
	}
	return append(out, '}')
}

func (r *Records) appendTable(l *lua.LState, out []byte, table *lua.LTable, depth int) []byte {
	if IsList(table) {
		out = append(out, '[')
		for i := range table.Len() {
			if i > 0 {
				out = append(out, ',')
			}
			out = r.AppendJSON(l, out, table.RawGetInt(i+1), depth)
		}
		return append(out, ']')
	}
	var keys []string
	for key := range Pairs(table) {
		if key.Type() != lua.LTString { // it would come back as a string
			l.RaiseError("cannot encode the key %s as JSON: use a list without gaps, or tostring(key)", key)
		}
		keys = append(keys, key.String())
	}
	slices.Sort(keys)
	out = append(out, '{')
	for _, key := range keys {
		out = r.AppendJSON(l, json.AppendField(out, key), table.RawGetString(key), depth)
	}
	return append(out, '}')
}
