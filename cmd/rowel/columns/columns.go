// Package columns parses the -o, -O, --format and --sort options of Slurm's commands and prints records
// accordingly. The caller defines the fields.
package columns

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Field is one attribute of a record.
type Field[T any] struct {
	Letter string // as in "%i"; empty: none
	Name   string // in a list of names, in any case
	Title  string // in the header
	Width  int    // default in a list of names; negative: left-aligned
	Value  func(T) string

	Aliases []string         // further names
	Compare func(a, b T) int // sort order; nil: by Value, with numbers compared as numbers

	// UserText marks values that users choose, such as a job name. Delimiters in them are printed as "_", unless the
	// value ends the line of a format string.
	UserText bool

	Overflow Overflow
}

// Overflow says how WriteRuled prints a value that is wider than its column.
type Overflow uint8

// The kinds of Overflow.
const (
	Mark  Overflow = iota // truncate it and end it with "+"
	Cut                   // truncate it
	Widen                 // print all of it
)

// Layout is a parsed format.
type Layout[T any] struct {
	start   string // before the first column
	columns []column[T]
}

type column[T any] struct {
	*Field[T]
	width int // 0: the value's length; negative: left-aligned
	after string
}

// ParseLetters parses a format of squeue -o. "%.18i %9P %t" has a right-aligned column of 18 characters, a
// left-aligned one of 9, and one of any length. "%all" selects every field that has a letter, separated by "|".
func ParseLetters[T any](fields []Field[T], format string) (*Layout[T], error) {
	if strings.EqualFold(format, "%all") {
		return allLetters(fields), nil
	}
	parts := strings.Split(format, "%")
	l := &Layout[T]{start: parts[0]}
	for _, part := range parts[1:] {
		if part == "" { // Slurm drops a repeated or final %
			continue
		}
		end := strings.IndexFunc(part, unicode.IsLetter)
		if end < 0 {
			return nil, fmt.Errorf("invalid format %.80q: a letter must follow %%, as in \"%%.18i %%t\"", format)
		}
		field := byLetter(fields, part[end:end+1])
		if field == nil {
			return nil, fmt.Errorf("unknown format letter %%%.1s: use %s", part[end:], letters(fields))
		}
		width, rest, err := parseWidth(part[:end])
		if err != nil || rest != "" {
			return nil, invalidWidth(part[:end])
		}
		l.columns = append(l.columns, column[T]{field, width, part[end+1:]})
	}
	return l, nil
}

// allLetters has the small letters first, in alphabetical order.
func allLetters[T any](fields []Field[T]) *Layout[T] {
	l := &Layout[T]{}
	for _, letter := range "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" {
		if field := byLetter(fields, string(letter)); field != nil {
			l.columns = append(l.columns, column[T]{Field: field, after: "|"})
		}
	}
	if n := len(l.columns); n > 0 {
		l.columns[n-1].after = ""
	}
	return l
}

// ParseNames parses a list of names, each with an optional width after sign. With ":" it follows squeue -O, where
// a suffix may follow the width: "jobid:8|,state:.10". With "%" it follows sacct: "jobid%-8,state%10".
func ParseNames[T any](fields []Field[T], list string, sign string) (*Layout[T], error) {
	l := &Layout[T]{}
	for item := range strings.SplitSeq(list, ",") {
		name, size, sized := strings.Cut(item, sign)
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		field := byName(fields, name)
		if field == nil {
			return nil, fmt.Errorf("unknown field %.80q: use %s", name, names(fields))
		}
		c := column[T]{Field: field, width: field.Width}
		if sized {
			var err error
			if c.width, c.after, err = parseWidth(size); err != nil || sign == "%" && strings.TrimSpace(c.after) != "" {
				return nil, invalidWidth(size)
			}
			if sign == "%" { // a plain number aligns to the right
				c.width, c.after = -c.width, ""
			}
		}
		l.columns = append(l.columns, c)
	}
	if len(l.columns) == 0 {
		return nil, fmt.Errorf("no field in %.80q: use %s", list, names(fields))
	}
	return l, nil
}

// ParseOrder parses the comma-separated letters or names of squeue --sort. A leading minus reverses a key. With an
// empty list all records compare as equal.
func ParseOrder[T any](fields []Field[T], list string) (func(a, b T) int, error) {
	type key struct {
		*Field[T]
		sign int
	}
	var keys []key
	for _, item := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		name, sign := strings.TrimLeft(item, "+-"), 1
		if strings.HasPrefix(item, "-") {
			sign = -1
		}
		field := cmp.Or(byLetter(fields, name), byName(fields, name))
		if field == nil {
			return nil, fmt.Errorf("unknown sort key %.40q: use %s", item, letters(fields))
		}
		keys = append(keys, key{field, sign})
	}
	return func(a, b T) int {
		for _, k := range keys {
			if order := k.compare(a, b); order != 0 {
				return order * k.sign
			}
		}
		return 0
	}, nil
}

func (f *Field[T]) compare(first, second T) int {
	if f.Compare != nil {
		return f.Compare(first, second)
	}
	a, b := f.Value(first), f.Value(second)
	x, notX := strconv.ParseFloat(a, 64)
	y, notY := strconv.ParseFloat(b, 64)
	if notX == nil && notY == nil {
		return cmp.Compare(x, y)
	}
	return strings.Compare(a, b)
}

// Fields returns the field of each column.
func (l *Layout[T]) Fields() []*Field[T] {
	fields := make([]*Field[T], len(l.columns))
	for i := range l.columns {
		fields[i] = l.columns[i].Field
	}
	return fields
}

// parseWidth parses the width at the start of text: none (0), "9" (-9), ".18" or "-18" (18).
func parseWidth(text string) (width int, rest string, err error) {
	unsigned := strings.TrimLeft(text, ".-")
	rest = strings.TrimLeft(unsigned, "0123456789")
	if rest == unsigned {
		if strings.HasPrefix(text, ".") || text == "-" {
			text = text[1:]
		}
		return 0, text, nil
	}
	n, err := strconv.ParseUint(unsigned[:len(unsigned)-len(rest)], 10, 16)
	if unsigned != text {
		return int(n), rest, err
	}
	return -int(n), rest, err
}

func invalidWidth(text string) error {
	return fmt.Errorf("invalid width %.40q: use a number up to 65535", text)
}

func byLetter[T any](fields []Field[T], letter string) *Field[T] {
	for i := range fields {
		if letter != "" && fields[i].Letter == letter {
			return &fields[i]
		}
	}
	return nil
}

func byName[T any](fields []Field[T], name string) *Field[T] {
	matches := func(own string) bool { return name != "" && strings.EqualFold(own, name) }
	for i := range fields {
		if matches(fields[i].Name) || slices.ContainsFunc(fields[i].Aliases, matches) {
			return &fields[i]
		}
	}
	return nil
}

func letters[T any](fields []Field[T]) string {
	var list []string
	for _, f := range fields {
		if f.Letter != "" {
			list = append(list, "%"+f.Letter)
		}
	}
	return strings.Join(list, ", ")
}

func names[T any](fields []Field[T]) string {
	var list []string
	for _, f := range fields {
		if f.Name != "" {
			list = append(list, f.Name)
		}
	}
	return strings.Join(list, ", ")
}
