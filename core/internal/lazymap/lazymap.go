// Package lazymap creates maps and their entries when they are first needed. It does no locking.
package lazymap

// Set stores a value, and first creates the map if it is nil.
func Set[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}

// Get returns the value of a key, and first stores the result of create if there is none. The map may be nil.
func Get[M ~map[K]V, K comparable, V any](m *M, key K, create func() V) V {
	value, found := (*m)[key]
	if !found {
		value = create()
		Set(m, key, value)
	}
	return value
}
