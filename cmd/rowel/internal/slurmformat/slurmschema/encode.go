package slurmschema

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"io"
	"iter"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

type object = slurmfmt.Object

// Encoded is a value that writes its own JSON.
type Encoded func(io.Writer) error

// Encode writes a record as compact JSON with sorted members. A record has the values of all versions, and t selects
// among them. Keys that no version knows are written as they are, like everything if t is nil. An empty object stays
// empty. A list may be an iter.Seq[slurmfmt.Object], which is never in memory as a whole.
func (t *Type) Encode(w io.Writer, value any) error {
	e := encoder{w: w}
	e.value(t, value)
	e.flush()
	return e.err
}

const flushBytes = 64 << 10

type encoder struct {
	w   io.Writer
	out []byte
	err error // the first
}

func (e *encoder) flush() {
	if e.err == nil {
		_, e.err = e.w.Write(e.out)
	}
	e.out = e.out[:0]
}

func (e *encoder) text(s string) { e.out = append(e.out, s...) }

func (e *encoder) value(t *Type, value any) {
	switch v := value.(type) {
	case nil:
		e.zero(t)
	case string:
		e.string(v)
	case bool:
		e.out = strconv.AppendBool(e.out, v)
	case slurmfmt.OptionalNumber:
		e.optional(t, v)
	case object:
		e.object(t, v)
	case []string:
		e.strings(v)
	case []object:
		e.records(t, slices.Values(v))
	case iter.Seq[object]:
		e.records(t, v)
	case [][]object:
		list(e, slices.Values(v), func(item []object) { e.value(t.itemType(), item) })
	case Rows:
		e.rows(t.itemType(), v)
	case Encoded:
		if e.flush(); e.err == nil {
			e.err = v(e.w)
		}
	default:
		e.other(value)
	}
}

func (t *Type) itemType() *Type {
	if t == nil {
		return nil
	}
	return t.item
}

func (e *encoder) records(t *Type, items iter.Seq[object]) {
	list(e, items, func(item object) { e.object(t.itemType(), item) })
}

func list[T any](e *encoder, items iter.Seq[T], encode func(T)) {
	e.text("[")
	separator := ""
	for item := range items {
		e.text(separator)
		if encode(item); len(e.out) >= flushBytes {
			e.flush()
		}
		if separator = ","; e.err != nil {
			return
		}
	}
	e.text("]")
}

func (e *encoder) zero(t *Type) {
	switch {
	case t == nil:
		e.text("null")
	case t.zero != "":
		e.text(t.zero)
	default:
		e.members(t.members, make([]any, len(t.members)))
	}
}

func (e *encoder) object(t *Type, record object) {
	if t == nil {
		t = &Type{}
	}
	if len(record) == 0 {
		e.text("{}")
		return
	}
	var room [64]any // keeps values on the stack
	values, known := room[:0], 0
	for _, m := range t.members {
		value, has := record[m.source]
		if values = append(values, value); has && !m.repeats {
			known++
		}
	}
	for _, key := range t.unused {
		if _, has := record[key]; has {
			known++
		}
	}
	if known < len(record) {
		e.object(t.withKeysOf(record), record)
		return
	}
	e.members(t.members, values)
}

// withKeysOf returns t with an untyped member for each key that no version knows.
func (t *Type) withKeysOf(record object) *Type {
	wider := &Type{members: slices.Clone(t.members), unused: t.unused}
	for key := range record {
		if !slices.Contains(t.unused, key) && !slices.ContainsFunc(t.members, func(m *member) bool { return m.source == key }) {
			var label encoder
			label.string(key)
			wider.members = append(wider.members, &member{name: key, source: key, label: string(label.out) + ":"})
		}
	}
	slices.SortFunc(wider.members, func(a, b *member) int { return strings.Compare(a.name, b.name) })
	return wider
}

func (e *encoder) members(members []*member, values []any) {
	e.text("{")
	separator := ""
	for i, m := range members {
		if values[i] == nil && m.optional {
			continue
		}
		e.out = append(append(e.out, separator...), m.label...)
		e.value(m.of, values[i])
		separator = ","
	}
	e.text("}")
}

// optional writes only the number if the version has a plain one.
func (e *encoder) optional(t *Type, n slurmfmt.OptionalNumber) {
	if t != nil && t.name == "double" {
		if n.Infinite {
			n.Number = math.MaxFloat64
		}
		e.other(n.Number)
		return
	}
	switch {
	case n.Set:
		e.text(`{"set":true,"infinite":false,"number":`)
	case n.Infinite:
		e.text(`{"set":false,"infinite":true,"number":`)
	default:
		e.text(`{"set":false,"infinite":false,"number":`)
	}
	e.other(n.Number)
	e.text("}")
}

func (e *encoder) strings(items []string) {
	e.text("[")
	for i, item := range items {
		if i > 0 {
			e.text(",")
		}
		e.string(item)
	}
	e.text("]")
}

func (e *encoder) string(s string) {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			e.marshal(s)
			return
		}
	}
	e.out = append(append(append(e.out, '"'), s...), '"')
}

// other has a fast path for the many integer types.
func (e *encoder) other(value any) {
	switch value.(type) {
	case int, int64, uint32, uint64: // to spare the search for methods
	case json.Marshaler, encoding.TextMarshaler:
		e.marshal(value)
		return
	}
	switch v := reflect.ValueOf(value); {
	case v.CanInt():
		e.out = strconv.AppendInt(e.out, v.Int(), 10)
	case v.CanUint():
		e.out = strconv.AppendUint(e.out, v.Uint(), 10)
	default:
		e.marshal(value)
	}
}

func (e *encoder) marshal(value any) {
	out := bytes.NewBuffer(e.out)
	standard := json.NewEncoder(out)
	standard.SetEscapeHTML(false)
	e.err = cmp.Or(e.err, standard.Encode(value))
	e.out = bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}
