// Package bridge converts between the ABI's structs and Lua values, for all kinds of script. A field has its name in JSON.
package bridge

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

// Record is a struct as a script sees it: read-only, and converted only as far as it is read.
type Record struct {
	reflect.Value
	tables map[string]lua.LValue // the fields that have been converted to tables and records

	watch func(path []int) // if set, it hears of each field that is read, by its index in the outermost record
	path  []int            // of this record
}

// Replace makes a script read another value for a field.
func (rec *Record) Replace(field string, value lua.LValue) {
	if rec.tables == nil {
		rec.tables = map[string]lua.LValue{}
	}
	rec.tables[field] = value
}

// RecordOf returns the record in a value, for a caller that may read all of it.
func RecordOf(value lua.LValue) (rec *Record) {
	if data, ok := value.(*lua.LUserData); ok {
		rec, _ = data.Value.(*Record)
	}
	if rec != nil && rec.watch != nil {
		rec.watch(rec.path)
	}
	return rec
}

// Records converts Go values for one interpreter.
type Records struct {
	Misread bool // the script has read a field that does not exist; the owner may set and clear it

	state     *lua.LState
	metatable *lua.LTable
}

// NewRecords calls check before a script reads a field that is a list, a record or nil.
func NewRecords(state *lua.LState, check func(l *lua.LState, of reflect.Type, field string)) *Records {
	r := &Records{state: state}
	r.metatable = state.SetFuncs(state.NewTable(), map[string]lua.LGFunction{
		"__index": func(l *lua.LState) int {
			rec, name := l.CheckUserData(1).Value.(*Record), l.Get(2).String()
			if converted := rec.tables[name]; converted != nil {
				return interp.Return(l, converted)
			}
			value := r.field(l, rec, name)
			if kind := value.Type(); kind == lua.LTTable || kind == lua.LTUserData || kind == lua.LTNil {
				check(l, rec.Type(), name)
				rec.Replace(name, value)
			}
			return interp.Return(l, value)
		},
		"__newindex": func(l *lua.LState) int {
			l.RaiseError("cannot set %s: the request is read-only", l.Get(2))
			return 0
		},
		"__tostring": r.EncodeJSON,
		"__pairs":    r.pairs,
	})
	return r
}

func (r *Records) field(l *lua.LState, rec *Record, name string) lua.LValue {
	all := fieldsOf(rec.Type())
	index := all.byName[name]
	if index == nil {
		r.Misread = true
		Must(l, all.unknown(name))
	}
	value := r.ToLua(rec.FieldByIndex(index))
	if rec.watch == nil {
		return value
	}
	path := slices.Concat(rec.path, index)
	if inner := RecordOf(value); inner != nil {
		inner.watch, inner.path = rec.watch, path
	} else {
		rec.watch(path)
	}
	return value
}

func (r *Records) pairs(l *lua.LState) int {
	rec, copied := RecordOf(l.Get(1)), l.NewTable()
	for _, f := range fieldsOf(rec.Type()).list {
		copied.RawSetString(f.name, r.ToLua(rec.FieldByIndex(f.index)))
	}
	return interp.Return(l, l.GetGlobal("next"), copied, lua.LNil)
}

// ToLua converts a value of the ABI. Only a nil pointer becomes nil.
func (r *Records) ToLua(v reflect.Value) lua.LValue {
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
		return &lua.LUserData{Value: &Record{Value: v}, Metatable: r.metatable}
	case v.Kind() == reflect.Map:
		keys, table := v.MapKeys(), r.state.CreateTable(0, v.Len())
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(r.ToLua(a).String(), r.ToLua(b).String()) })
		for _, key := range keys {
			table.RawSet(r.ToLua(key), r.ToLua(v.MapIndex(key)))
		}
		return table
	}
	list := r.state.CreateTable(v.Len(), 0)
	for i := range v.Len() {
		list.Append(r.ToLua(v.Index(i)))
	}
	return list
}

// Watch returns a struct as a record that reports each field that is read, by its index.
func (r *Records) Watch(v reflect.Value, read func(path []int)) lua.LValue {
	return &lua.LUserData{Value: &Record{Value: v, watch: read}, Metatable: r.metatable}
}

// Field returns the address of a field of a struct. The field must exist, with the type T.
func Field[T any](structure any, name string) *T {
	v := reflect.ValueOf(structure).Elem()
	return v.FieldByIndex(fieldsOf(v.Type()).byName[name]).Addr().Interface().(*T)
}

// Computed makes get answer for the keys that a table lacks, and set, unless it is nil, take assignments to them.
func Computed(l *lua.LState, table *lua.LTable, get func(*lua.LState, string) lua.LValue, set func(*lua.LState, string, lua.LValue)) *lua.LTable {
	meta := l.CreateTable(0, 2)
	meta.RawSetString("__index", l.NewFunction(func(l *lua.LState) int { return interp.Return(l, get(l, l.Get(2).String())) }))
	if set != nil {
		meta.RawSetString("__newindex", l.NewFunction(func(l *lua.LState) int { set(l, l.Get(2).String(), l.Get(3)); return 0 }))
	}
	table.Metatable = meta
	return table
}

// Strict makes it an error to read a key that a table lacks.
func Strict(l *lua.LState, name string, table *lua.LTable) *lua.LTable {
	return Computed(l, table, func(l *lua.LState, unknown string) lua.LValue {
		var names []string
		for key := range Pairs(table) {
			names = append(names, key.String())
		}
		l.RaiseError("%s: %s", name, unknownName(unknown, names))
		return nil
	}, nil)
}

// Must raises an error in the script, unless it is nil.
func Must(l *lua.LState, err error) {
	if err != nil {
		l.RaiseError("%s", err)
	}
}

// Pairs yields a table's list part, and then its other keys in the order of their insertion.
func Pairs(table *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(key, value lua.LValue) bool) {
		for key, value := table.Next(lua.LNil); key != lua.LNil && yield(key, value); {
			key, value = table.Next(key)
		}
	}
}

// IsList reports whether a table's keys are 1 to n, for an n that may be 0.
func IsList(table *lua.LTable) bool {
	n := 0
	for key := range Pairs(table) {
		if n++; key != lua.LNumber(n) {
			return false
		}
	}
	return true
}
