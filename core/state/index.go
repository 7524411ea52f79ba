package state

import (
	"cmp"
	"iter"
	"time"
	"unsafe"

	"github.com/rowelhq/rowel/core/state/internal/btree"
)

// index keeps records in the order of a key. It is a B-tree, because there are hundreds
// of thousands of jobs: a record takes some 25 bytes of it, and 370 of a tree of memdb's.
//
// A copy costs nothing and shares all that neither side changes afterwards. An index that
// belongs to a view is not changed any more, so that any goroutine may read it.
type index[K, R any] struct {
	tree  orderedSet[K]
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

func newIndex[K, R any](less func(a, b K) bool) index[K, R] {
	clone := func(tree orderedSet[K]) orderedSet[K] { return tree.(*btree.Tree[K]).Copy() }
	return index[K, R]{btree.New(less), &clone}
}

// copied returns an index to change. This one must not be changed any more: many may copy it at a time.
func (x index[K, R]) copied() index[K, R] { return index[K, R]{(*x.clone)(x.tree), x.clone} }

// get returns the record with a key, or nil.
func (x index[K, R]) get(key K) *R { return (*R)(x.tree.Get(key)) }

// set puts a record under a key and returns the one that it replaces, or nil.
func (x index[K, R]) set(key K, record *R) *R { return (*R)(x.tree.Set(key, unsafe.Pointer(record))) }

// remove returns the record that it takes out, or nil.
func (x index[K, R]) remove(key K) *R { return (*R)(x.tree.Delete(key)) }

// from yields the records whose keys are not below a key, with their keys, in order. The
// index must not be changed meanwhile.
func (x index[K, R]) from(key K) iter.Seq2[K, *R] {
	return func(yield func(K, *R) bool) {
		x.tree.Ascend(key, func(key K, record unsafe.Pointer) bool { return yield(key, (*R)(record)) })
	}
}

// pair is a key of two numbers: most orders are of something, and by job ID within it.
type pair struct{ major, minor uint64 }

func (a pair) less(b pair) bool {
	return a.major < b.major || a.major == b.major && a.minor < b.minor
}

// of yields the records of a major key, in the order of the minor one.
func of[R any](x index[pair, R], major uint64) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		for key, record := range x.from(pair{major: major}) {
			if key.major != major || !yield(record) {
				return
			}
		}
	}
}

// triple is a key of three numbers.
type triple struct{ major, middle, minor uint64 }

func (a triple) less(b triple) bool {
	if a.major != b.major {
		return a.major < b.major
	}
	return a.middle < b.middle || a.middle == b.middle && a.minor < b.minor
}

// named is a key of a text and a number.
type named struct {
	name   string
	number uint64
}

func (a named) less(b named) bool {
	if order := cmp.Compare(a.name, b.name); order != 0 {
		return order < 0
	}
	return a.number < b.number
}

// records yields all records of an index in order.
func records[K, R any](x index[K, R]) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		x.tree.Scan(func(_ K, record unsafe.Pointer) bool { return yield((*R)(record)) })
	}
}

// reversed yields all records of an index in descending order.
func reversed[K, R any](x index[K, R]) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		x.tree.Reverse(func(_ K, record unsafe.Pointer) bool { return yield((*R)(record)) })
	}
}

// since yields the records whose keys are not below a key, in order.
func since[K, R any](x index[K, R], key K) iter.Seq[*R] {
	return func(yield func(*R) bool) {
		for _, record := range x.from(key) {
			if !yield(record) {
				return
			}
		}
	}
}

// sortableTime is a major key that sorts as time does, also before 1970.
func sortableTime(t time.Time) uint64 { return uint64(unixNano(t)) ^ 1<<63 }
