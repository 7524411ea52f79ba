package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// sortKeys has the columns by which a list can be sorted, by their names in the parameter "sort".
type sortKeys[T any] map[string]sortKey[T]

// sortKey returns the comparison of two positions in rows.
type sortKey[T any] func(rows []T) func(a, b int) int

// by makes a sortKey of a row's value, which it computes once for each row.
func by[T any, V cmp.Ordered](value func(T) V) sortKey[T] {
	return func(rows []T) func(a, b int) int {
		values := view.List(rows, value)
		return func(a, b int) int { return cmp.Compare(values[a], values[b]) }
	}
}

// sortedPage is paginate of sorted.
func sortedPage[T any](r *request, rows []T, keys sortKeys[T]) ([]T, Pager, error) {
	rows, err := sorted(r, rows, keys)
	page, pager := paginate(r, rows)
	return page, pager, err
}

// sorted returns rows in the order of the parameter "sort": a column's name, after "-" for descending. Equal rows
// keep their order, and rows is not modified. The template "column" then links the headers of these columns.
func sorted[T any](r *request, rows []T, keys sortKeys[T]) ([]T, error) {
	r.sortable = slices.Sorted(maps.Keys(keys))
	name, descending := strings.CutPrefix(r.Param("sort"), "-")
	if name == "" {
		return rows, nil
	}
	if keys[name] == nil {
		return nil, core.Errorf(core.Invalid, "invalid sort column %.40q: use %s", name, strings.Join(r.sortable, ", "))
	}
	compare, order := keys[name](rows), make([]int, len(rows))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		if descending {
			return cmp.Or(compare(b, a), a-b)
		}
		return cmp.Or(compare(a, b), a-b)
	})
	return view.List(order, func(at int) T { return rows[at] }), nil
}

// sortHeader is the state of a column's header.
type sortHeader struct {
	Order string // for aria-sort; empty: the list is not sorted by it
	Next  string // the address that sorts by it, or reverses the order; empty: it cannot be sorted
}

// SortHeader describes the header of a column.
func (r *request) SortHeader(name string) sortHeader {
	switch {
	case !slices.Contains(r.sortable, name):
		return sortHeader{}
	case r.Param("sort") == name:
		return sortHeader{"ascending", r.With("sort", "-"+name)}
	case r.Param("sort") == "-"+name:
		return sortHeader{"descending", r.With("sort", name)}
	}
	return sortHeader{Next: r.With("sort", name)}
}
