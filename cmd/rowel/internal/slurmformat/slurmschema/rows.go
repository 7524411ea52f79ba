package slurmschema

import (
	"iter"
	"slices"
)

// Row is a record as alternating keys and values.
type Row = []any

// Rows is a list of records that all have the same keys in the same order, which makes it about twice as fast to
// build and encode as a list of objects. A row is valid until the next one.
type Rows iter.Seq[Row]

// Objects yields a copy of each row as an object.
func (rows Rows) Objects(yield func(object) bool) {
	rows(func(row Row) bool { return yield(objectOf(row)) })
}

func objectOf(row Row) object {
	record := object{}
	for pair := range slices.Chunk(row, 2) {
		record[pair[0].(string)] = pair[1]
	}
	return record
}

func (e *encoder) rows(t *Type, rows Rows) {
	var positions []int // of each member's value; 0 if the rows lack it
	var values []any
	list(e, iter.Seq[Row](rows), func(row Row) {
		if values == nil {
			t = t.withKeysOf(objectOf(row))
			positions, values = make([]int, len(t.members)), make([]any, len(t.members))
			for key := 0; key < len(row); key += 2 {
				for i, m := range t.members {
					if row[key] == m.source {
						positions[i] = key + 1
					}
				}
			}
		}
		for i, position := range positions {
			if position > 0 {
				values[i] = row[position]
			}
		}
		e.members(t.members, values)
	})
}
