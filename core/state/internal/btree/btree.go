// Package btree is the copy-on-write B+ tree behind the indexes of core/state.
//
// Every log entry copies a path in each index that it changes, and most keys arrive in ascending order. So a node is
// one small allocation, and ascending keys fill nodes completely. A node never keeps a pointer that it no longer uses.
package btree

import "unsafe"

const (
	maxItems = 15 // with keys of 8, 16 or 24 bytes, a node fills a size class of Go's allocator
	minItems = 5  // of every node but the root
)

// Tree maps keys to non-nil pointers. They are untyped, so that it is compiled once per key type. Any number of
// goroutines may read and copy a tree that no longer changes.
type Tree[K any] struct {
	root       *node[K]
	less       func(a, b K) bool
	length     int
	generation uint64 // nodes of earlier generations are shared
	reads      *int   // see CountReads
}

type node[K any] struct {
	generation uint64
	count      int32
	branch     bool
	items      [maxItems]item[K]
}

// item is a value in a leaf. In a branch it is a child with a lower bound of its keys; the bound of the tree's
// leftmost children is meaningless.
type item[K any] struct {
	key   K
	value unsafe.Pointer
}

// New returns an empty tree.
func New[K any](less func(a, b K) bool) *Tree[K] { return &Tree[K]{root: new(node[K]), less: less} }

// Copy returns a tree that shares all nodes with t, which must not be changed while the copy is in use.
func (t *Tree[K]) Copy() *Tree[K] {
	copied := *t
	copied.generation++
	return &copied
}

// CountReads has the tree and its later copies count the items that are read, which only one goroutine may then do.
// Tests compare such counts instead of times.
func (t *Tree[K]) CountReads(reads *int) { t.reads = reads }

func (t *Tree[K]) counted(yield func(K, unsafe.Pointer) bool) func(K, unsafe.Pointer) bool {
	if t.reads == nil {
		return yield
	}
	return func(key K, value unsafe.Pointer) bool {
		*t.reads++
		return yield(key, value)
	}
}

// Len returns the number of keys.
func (t *Tree[K]) Len() int { return t.length }

// Get returns the value of a key, or nil.
func (t *Tree[K]) Get(key K) unsafe.Pointer {
	if t.reads != nil {
		*t.reads++
	}
	n := t.root
	for n.branch {
		n = n.child(t.route(n, key))
	}
	if i, found := t.find(n, key); found {
		return n.items[i].value
	}
	return nil
}

// Ascend yields the items in order, starting at the first key that is not below from.
func (t *Tree[K]) Ascend(from K, yield func(K, unsafe.Pointer) bool) {
	t.ascend(t.root, from, t.counted(yield))
}

// Scan yields all items in order.
func (t *Tree[K]) Scan(yield func(K, unsafe.Pointer) bool) { t.root.scan(0, t.counted(yield)) }

// Reverse yields all items in descending order.
func (t *Tree[K]) Reverse(yield func(K, unsafe.Pointer) bool) { t.root.reverse(t.counted(yield)) }

func (t *Tree[K]) ascend(n *node[K], from K, yield func(K, unsafe.Pointer) bool) bool {
	if !n.branch {
		i, _ := t.find(n, from)
		return n.scan(i, yield)
	}
	i := t.route(n, from)
	return t.ascend(n.child(i), from, yield) && n.scan(i+1, yield)
}

func (n *node[K]) scan(from int32, yield func(K, unsafe.Pointer) bool) bool {
	for i := from; i < n.count; i++ {
		if n.branch && !n.child(i).scan(0, yield) || !n.branch && !yield(n.items[i].key, n.items[i].value) {
			return false
		}
	}
	return true
}

func (n *node[K]) reverse(yield func(K, unsafe.Pointer) bool) bool {
	for i := n.count - 1; i >= 0; i-- {
		if n.branch && !n.child(i).reverse(yield) || !n.branch && !yield(n.items[i].key, n.items[i].value) {
			return false
		}
	}
	return true
}

func (n *node[K]) child(i int32) *node[K] { return (*node[K])(n.items[i].value) }

// route returns the position of the child that covers a key.
func (t *Tree[K]) route(branch *node[K], key K) int32 { return t.firstAbove(branch, 1, key) - 1 }

// find returns the position that a key has or would get.
func (t *Tree[K]) find(leaf *node[K], key K) (i int32, found bool) {
	if i = t.firstAbove(leaf, 0, key); i > 0 && !t.less(leaf.items[i-1].key, key) {
		return i - 1, true
	}
	return i, false
}

// firstAbove returns the first position from low on with a greater key. It tries the last item first.
func (t *Tree[K]) firstAbove(n *node[K], low int32, key K) int32 {
	for high, probe := n.count, n.count-1; low < high; probe = (low + high) >> 1 {
		if t.less(key, n.items[probe].key) {
			high = probe
		} else {
			low = probe + 1
		}
	}
	return low
}
