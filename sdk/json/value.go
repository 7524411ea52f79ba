// Package json reads and writes JSON without reflection, because encoding/json would make a plugin about 50% larger.
// It is meant for small inputs that the host has already validated, such as a configuration. A value that is missing
// or has another type reads as the caller's default.
package json

import (
	"iter"
	"strconv"
)

type kind uint8

const (
	absent kind = iota // the zero Value, and null
	boolean
	number
	text
	array
	object
)

// Value is one JSON value. The zero Value is a missing value.
type Value struct {
	kind  kind
	plain string // a string's text, a number's or boolean's literal
	keys  []string
	items []Value
}

// Exists reports whether the value is present and not null.
func (v Value) Exists() bool { return v.kind != absent }

// Get returns a field of an object.
func (v Value) Get(key string) Value {
	if v.kind == object {
		for i := len(v.keys) - 1; i >= 0; i-- { // of equal keys the last one counts
			if v.keys[i] == key {
				return v.items[i]
			}
		}
	}
	return Value{}
}

// Keys returns the names of an object's fields in document order.
func (v Value) Keys() []string { return v.keys }

// Fields yields the names and values of an object's fields in order. Unlike Get, it suits large objects.
func (v Value) Fields() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for i, key := range v.keys {
			if !yield(key, v.items[i]) {
				return
			}
		}
	}
}

// Items returns an array's elements.
func (v Value) Items() []Value {
	if v.kind != array {
		return nil
	}
	return v.items
}

// Text returns a string.
func (v Value) Text(or string) string {
	if v.kind != text {
		return or
	}
	return v.plain
}

// Texts returns the strings of an array.
func (v Value) Texts() []string {
	var out []string
	for _, item := range v.Items() {
		out = append(out, item.Text(""))
	}
	return out
}

// Bool returns a boolean.
func (v Value) Bool(or bool) bool {
	if v.kind != boolean {
		return or
	}
	return v.plain == "true"
}

// Int returns an integer, which may be written as 2.0 or 2e3. A fraction or a number outside int64 counts as
// missing.
func (v Value) Int(or int64) int64 {
	if v.kind != number {
		return or
	}
	if n, err := strconv.ParseInt(v.plain, 10, 64); err == nil {
		return n
	}
	const most = 1 << 53
	if f := v.Float(0.5); f == float64(int64(f)) && f < most && f > -most {
		return int64(f)
	}
	return or
}

// Uint is like Int for non-negative integers.
func (v Value) Uint(or uint64) uint64 {
	if v.kind != number {
		return or
	}
	if n, err := strconv.ParseUint(v.plain, 10, 64); err == nil {
		return n
	}
	if n := v.Int(-1); n >= 0 {
		return uint64(n)
	}
	return or
}

// Float returns a number.
func (v Value) Float(or float64) float64 {
	if v.kind != number {
		return or
	}
	f, err := strconv.ParseFloat(v.plain, 64)
	if err != nil {
		return or
	}
	return f
}
