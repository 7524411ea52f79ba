package luascript

import (
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"sync"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/interp"
)

// field is a field of one of the ABI's structs. A script knows it by its name in JSON.
type field struct {
	name     string
	index    []int
	optional bool // JSON omits it if it is empty
}

type fields struct {
	list   []field
	byName map[string][]int
}

var knownFields sync.Map // *fields by reflect.Type

func fieldsOf(t reflect.Type) *fields {
	if known, ok := knownFields.Load(t); ok {
		return known.(*fields)
	}
	all := &fields{byName: map[string][]int{}}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, optional := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			all.list, all.byName[name] = append(all.list, field{name, f.Index, optional}), f.Index
		}
	}
	knownFields.Store(t, all)
	return all
}

// unknown returns the error for a name that is none of the fields.
func (f *fields) unknown(name string) error {
	var names []string
	for _, known := range f.list {
		names = append(names, known.name)
	}
	return unknownName(name, names)
}

// unknownName lists the names that begin like the wrong one first, because the host shortens a long error.
func unknownName(name string, names []string) error {
	shared := func(other string) (n int) {
		for n < min(len(name), len(other)) && name[n] == other[n] {
			n++
		}
		return n
	}
	slices.Sort(names)
	slices.SortStableFunc(names, func(a, b string) int { return shared(b) - shared(a) })
	if len(names) == 0 {
		return fmt.Errorf("unknown field %.80q: none is declared", name)
	}
	return fmt.Errorf("unknown field %.80q: use %s", name, strings.Join(names, ", "))
}

// record is a struct as a script sees it: read-only, and converted only as far as it is read.
type record struct {
	reflect.Value
	tables map[string]lua.LValue // the fields that have been converted to tables and records
}

func recordOf(value lua.LValue) (rec *record) {
	if data, ok := value.(*lua.LUserData); ok {
		rec, _ = data.Value.(*record)
	}
	return rec
}

// records converts Go values for one interpreter.
type records struct {
	state     *lua.LState
	metatable *lua.LTable
}

// newRecords calls check before a script reads a field that is a list, a record or nil.
func newRecords(state *lua.LState, check func(l *lua.LState, of reflect.Type, field string)) *records {
	r := &records{state: state}
	r.metatable = state.SetFuncs(state.NewTable(), functions{
		"__index": func(l *lua.LState) int {
			rec, name := recordOf(l.Get(1)), l.Get(2).String()
			if converted := rec.tables[name]; converted != nil {
				return interp.Return(l, converted)
			}
			value := r.field(l, rec, name)
			if kind := value.Type(); kind == lua.LTTable || kind == lua.LTUserData || kind == lua.LTNil {
				check(l, rec.Type(), name)
				if rec.tables == nil {
					rec.tables = map[string]lua.LValue{}
				}
				rec.tables[name] = value
			}
			return interp.Return(l, value)
		},
		"__newindex": func(l *lua.LState) int {
			l.RaiseError("cannot set %s: the request is read-only", l.Get(2))
			return 0
		},
		"__tostring": r.encodeJSON,
		"__pairs":    r.pairs,
	})
	return r
}

func (r *records) field(l *lua.LState, rec *record, name string) lua.LValue {
	all := fieldsOf(rec.Type())
	index := all.byName[name]
	if index == nil {
		must(l, all.unknown(name))
	}
	return r.toLua(rec.FieldByIndex(index))
}

func (r *records) pairs(l *lua.LState) int {
	rec, copied := recordOf(l.Get(1)), l.NewTable()
	for _, f := range fieldsOf(rec.Type()).list {
		copied.RawSetString(f.name, r.toLua(rec.FieldByIndex(f.index)))
	}
	return interp.Return(l, l.GetGlobal("next"), copied, lua.LNil)
}

// toLua converts a value of the ABI. Only a nil pointer becomes nil.
func (r *records) toLua(v reflect.Value) lua.LValue {
	switch v = reflect.Indirect(v); {
	case !v.IsValid():
		return lua.LNil
	case v.Kind() == reflect.String:
		return lua.LString(v.String())
	case v.Kind() == reflect.Bool:
		return lua.LBool(v.Bool())
	case v.CanInt():
		return lua.LNumber(v.Int())
	case v.CanUint():
		return lua.LNumber(v.Uint())
	case v.CanFloat():
		return lua.LNumber(v.Float())
	case v.Kind() == reflect.Struct:
		return &lua.LUserData{Value: &record{Value: v}, Metatable: r.metatable}
	case v.Kind() == reflect.Map:
		keys, table := v.MapKeys(), r.state.CreateTable(0, v.Len())
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(r.toLua(a).String(), r.toLua(b).String()) })
		for _, key := range keys {
			table.RawSet(r.toLua(key), r.toLua(v.MapIndex(key)))
		}
		return table
	}
	list := r.state.CreateTable(v.Len(), 0)
	for i := range v.Len() {
		list.Append(r.toLua(v.Index(i)))
	}
	return list
}

// strict makes it an error to read a key that a table lacks.
func strict(l *lua.LState, name string, table *lua.LTable) *lua.LTable {
	table.Metatable = l.SetFuncs(l.CreateTable(0, 1), functions{"__index": func(l *lua.LState) int {
		var names []string
		for key := range pairs(table) {
			names = append(names, key.String())
		}
		l.RaiseError("%s: %s", name, unknownName(l.Get(2).String(), names))
		return 0
	}})
	return table
}

// pairs yields a table's list part, and then its other keys in the order of their insertion.
func pairs(table *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(key, value lua.LValue) bool) {
		for key, value := table.Next(lua.LNil); key != lua.LNil && yield(key, value); {
			key, value = table.Next(key)
		}
	}
}

// isList reports whether a table's keys are 1 to n, for an n that may be 0.
func isList(table *lua.LTable) bool {
	n := 0
	for key := range pairs(table) {
		if n++; key != lua.LNumber(n) {
			return false
		}
	}
	return true
}
