package inventory

import (
	"iter"
	"math/bits"
)

// Set is a bitmap of node rows, in the layout of abi.Picture.Sets.
type Set []uint64

// NewSet returns an empty set with room for all rows of the table.
func (t *Table) NewSet() Set { return make(Set, (len(t.List)+63)/64) }

// InsertNames adds to a set the rows of those nodes that the table has.
func (t *Table) InsertNames(s Set, names []string) {
	for _, name := range names {
		if row, known := t.Rows[name]; known {
			s.Insert(int(row))
		}
	}
}

// Has reports whether the set contains a row.
func (s Set) Has(row int) bool { return s[uint(row)/64]&(1<<(uint(row)%64)) != 0 }

// Insert adds one row.
func (s Set) Insert(row int) { s[uint(row)/64] |= 1 << (uint(row) % 64) }

// Remove deletes one row.
func (s Set) Remove(row int) { s[uint(row)/64] &^= 1 << (uint(row) % 64) }

// All returns the rows in ascending order.
func (s Set) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(64*i + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// Overlaps reports whether the sets have a row in common.
func (s Set) Overlaps(other Set) bool {
	for i, word := range s {
		if word&other[i] != 0 {
			return true
		}
	}
	return false
}

// Contains reports whether the set has all rows of other.
func (s Set) Contains(other Set) bool {
	for i, word := range other {
		if word&^s[i] != 0 {
			return false
		}
	}
	return true
}

// Add adds the rows of other and reports whether any was new.
func (s Set) Add(other Set) (grew bool) {
	for i, word := range other {
		grew = grew || word&^s[i] != 0
		s[i] |= word
	}
	return grew
}

// AddExcept adds the rows of other that are not in except.
func (s Set) AddExcept(other, except Set) {
	for i, word := range other {
		s[i] |= word &^ except[i]
	}
}

// Len returns the number of rows.
func (s Set) Len() (rows uint32) {
	for _, word := range s {
		rows += uint32(bits.OnesCount64(word))
	}
	return rows
}
