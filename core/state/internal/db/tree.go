package db

import (
	"cmp"
	"iter"
	"time"
	"unsafe"

	"github.com/rowelhq/rowel/core/state/internal/btree"
)

// Tree keeps records in the order of a key. It is a B-tree, because there are hundreds
// of thousands of jobs: a record takes some 25 bytes of it, and 370 of a tree of memdb's.
//
// A copy costs nothing and shares all that neither side changes afterwards. An index that
// belongs to a view is not changed any more, so that any goroutine may read it.
type Tree[K, R any] struct {
	Items orderedSet[K]
	clone *func(orderedSet[K]) orderedSet[K] // a pointer, so that View stays comparable
}

// orderedSet hides the B-tree's type. Were it visible through View, or named in a method of index, the compiler would
// instantiate all of its methods in every package that imports this one.
type orderedSet[K any] interface {
	Get(key K) unsafe.Pointer // the *R of its index
	Set(key K, record unsafe.Pointer) unsafe.Pointer
	Delete(key K) unsafe.Pointer
	Ascend(from K, yield func(K, unsafe.Pointer) bool)
	Scan(yield func(K, unsafe.Pointer) bool)
	Reverse(yield func(K, unsafe.Pointer) bool)
	Len() int
}

func newTree[K, R any](less func(a, b K) bool) Tree[K, R] {
	clone := func(tree orderedSet[K]) orderedSet[K] { return tree.(*btree.Tree[K]).Copy() }
	return Tree[K, R]{btree.New(less), &clone}
}

// copied returns an index to change. This one must not be changed any more: many may copy it at a time.
func (x Tree[K, R]) copied() Tree[K, R] { return Tree[K, R]{(*x.clone)(x.Items), x.clone} }

// Get returns the record with a key, or nil.
func (x Tree[K, R]) Get(key K) *R { return (*R)(x.Items.Get(key)) }

// Set puts a record under a key and returns the one that it replaces, or nil.
func (x Tree[K, R]) Set(key K, record *R) *R { return (*R)(x.Items.Set(key, unsafe.Pointer(record))) }

// Remove returns the record that it takes out, or nil.
func (x Tree[K, R]) Remove(key K) *R { return (*R)(x.Items.Delete(key)) }

// From yields the records whose keys are not below a key, with their keys, in order. The
// index must not be changed meanwhile.
func (x Tree[K, R]) From(key K) iter.Seq2[K, *R] {
	return func(yield func(K, *R) bool) {
		x.Items.Ascend(key, func(key K, record unsafe.Pointer) bool { return yield(key, (*R)(record)) })
	}
}

// Pair is a key of two numbers: most orders are of something, and by job ID within it.
type Pair struct{ Major, minor uint64 }

func (a Pair) less(b Pair) bool {
	return a.Major < b.Major || a.Major == b.Major && a.minor < b.minor
}

// WithMajor yields the records of a major key, in the order of the minor one.
func WithMajor[R any](x Tree[Pair, R], major uint64) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		for key, record := range x.From(Pair{Major: major}) {
			if key.Major != major || !yield(record) {
				return
			}
		}
	}
}

// Triple is a key of three numbers.
type Triple struct{ Major, Middle, Minor uint64 }

func (a Triple) less(b Triple) bool {
	if a.Major != b.Major {
		return a.Major < b.Major
	}
	return a.Middle < b.Middle || a.Middle == b.Middle && a.Minor < b.Minor
}

// Named is a key of a text and a number.
type Named struct {
	Name   string
	number uint64
}

func (a Named) less(b Named) bool {
	if order := cmp.Compare(a.Name, b.Name); order != 0 {
		return order < 0
	}
	return a.number < b.number
}

// Records yields all records of an index in order.
func Records[K, R any](x Tree[K, R]) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		x.Items.Scan(func(_ K, record unsafe.Pointer) bool { return yield((*R)(record)) })
	}
}

// Reversed yields all records of an index in descending order.
func Reversed[K, R any](x Tree[K, R]) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		x.Items.Reverse(func(_ K, record unsafe.Pointer) bool { return yield((*R)(record)) })
	}
}

// Since yields the records whose keys are not below a key, in order.
func Since[K, R any](x Tree[K, R], key K) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		for _, record := range x.From(key) {
			if !yield(record) {
				return
			}
		}
	}
}

// sortableTime is a major key that sorts as time does, also before 1970.
func sortableTime(t time.Time) uint64 { return uint64(UnixNano(t)) ^ 1<<63 }
