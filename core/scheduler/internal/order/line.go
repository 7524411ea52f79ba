// Package order keeps a long queue sorted at a cost that depends on its changes.
package order

import (
	"slices"
	"sort"
)

// The lengths of a chunk: as Append leaves it, and at which Insert splits it.
const (
	filled = 448
	full   = 512
)

// Line is a sorted list in chunks, none of them empty, so that a change moves few elements and a pass reads memory in
// sequence. No two elements may compare as equal.
type Line[T any] [][]T

// Append adds an element that sorts last. It reuses the chunks of a line that was truncated.
func (l *Line[T]) Append(item T) {
	n := len(*l)
	if n == 0 || len((*l)[n-1]) >= filled {
		*l = slices.Grow(*l, 1)[:n+1]
		(*l)[n] = slices.Grow((*l)[n][:0], full)
		n++
	}
	(*l)[n-1] = append((*l)[n-1], item)
}

// find returns the position of the first element that is not before item. Past the end, that is (len(l), 0).
func (l Line[T]) find(item T, compare func(a, b T) int) (chunk, at int) {
	chunk = sort.Search(len(l), func(i int) bool { return compare(l[i][len(l[i])-1], item) >= 0 })
	if chunk < len(l) {
		at, _ = slices.BinarySearchFunc(l[chunk], item, compare)
	}
	return chunk, at
}

// Insert adds an element, and returns the one that follows it, or the zero value.
func (l *Line[T]) Insert(item T, compare func(a, b T) int) (next T) {
	i, at := l.find(item, compare)
	if i == len(*l) {
		l.Append(item)
		return next
	}
	chunk := slices.Insert((*l)[i], at, item)
	if (*l)[i] = chunk; len(chunk) >= full {
		*l = slices.Replace(*l, i, i+1, chunk[:full/2], append(make([]T, 0, full), chunk[full/2:]...))
	}
	return chunk[at+1]
}

// Delete removes an element, if the line has it.
func (l *Line[T]) Delete(item T, compare func(a, b T) int) {
	chunks := *l
	i, at := l.find(item, compare)
	if i == len(chunks) || compare(chunks[i][at], item) != 0 {
		return
	}
	chunks[i] = slices.Delete(chunks[i], at, at+1)
	switch {
	case len(chunks[i]) == 0:
		*l = slices.Delete(chunks, i, i+1)
	case i > 0 && len(chunks[i-1])+len(chunks[i]) <= filled:
		chunks[i-1] = append(chunks[i-1], chunks[i]...)
		*l = slices.Delete(chunks, i, i+1)
	}
}
