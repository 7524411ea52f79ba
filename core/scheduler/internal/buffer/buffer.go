// Package buffer has helpers for the slices and tables that the scheduler reuses from cycle to cycle.
package buffer

import "slices"

// Resize returns s with the given length, keeping its elements. Added elements may hold old values.
func Resize[T any](s []T, size int) []T {
	return slices.Grow(s[:min(len(s), size)], size-min(len(s), size))[:size]
}

// Zeroed returns s with the given length and all elements zero.
func Zeroed[T any](s []T, size int) []T {
	s = Resize(s[:0], size)
	clear(s)
	return s
}

// Number numbers keys from 0 in the order of their first appearance.
func Number[K comparable](numbers map[K]uint32, key K) (number uint32, isNew bool) {
	number, known := numbers[key]
	if !known {
		number = uint32(len(numbers))
		numbers[key] = number
	}
	return number, !known
}
