package btree

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"
)

// version is a tree and the map that it must equal.
type version struct {
	tree  *Tree[int]
	model map[int]unsafe.Pointer
}

// FuzzCopiesMatchMaps changes copies of copies, with ascending, descending and random keys, and then checks them all.
func FuzzCopiesMatchMaps(f *testing.F) {
	for seed := range uint64(12) {
		f.Add(seed, uint16(3<<seed))
	}
	f.Fuzz(func(t *testing.T, seed uint64, size uint16) {
		random, keys := rand.New(rand.NewPCG(seed, 0)), 1+int(size)%8000
		versions := []version{{New(cmp.Less[int]), map[int]unsafe.Pointer{}}}
		for range 40 {
			base := versions[max(0, len(versions)-1-random.IntN(2))]
			v := version{base.tree.Copy(), maps.Clone(base.model)}
			key, step, deletes := random.IntN(keys), random.IntN(3)-1, random.IntN(3)
			for range random.IntN(2 * keys) {
				if key = (key + step + keys) % keys; step == 0 {
					key = random.IntN(keys)
				}
				v.change(t, key, random.IntN(2) < deletes)
			}
			versions = append(versions, v)
		}
		for _, v := range versions {
			v.check(t, random.IntN(keys+2)-1)
		}
	})
}

func (v version) change(t *testing.T, key int, remove bool) {
	want, read := v.model[key], v.tree.Get(key)
	var replaced unsafe.Pointer
	if remove {
		delete(v.model, key)
		replaced = v.tree.Delete(key)
	} else {
		v.model[key] = unsafe.Pointer(new(key))
		replaced = v.tree.Set(key, v.model[key])
	}
	if read != want || replaced != want {
		t.Fatalf("key %d: read %v and replaced %v, want %v", key, read, replaced, want)
	}
}

func (v version) check(t *testing.T, from int) {
	expect := func(name string, want []int, items func(func(int, unsafe.Pointer) bool)) {
		for _, limit := range []int{len(want) / 2, len(want) + 1} {
			var got []int
			for key, value := range items {
				if len(got) == limit {
					break
				}
				if got = append(got, key); value != v.model[key] {
					t.Fatalf("%s: key %d has the wrong value", name, key)
				}
			}
			if !slices.Equal(got, want[:min(limit, len(want))]) {
				t.Fatalf("%s: got %v, want the first %d of %v", name, got, limit, want)
			}
		}
	}
	keys := slices.Sorted(maps.Keys(v.model))
	if v.tree.Len() != len(keys) {
		t.Fatalf("length %d, want %d", v.tree.Len(), len(keys))
	}
	expect("Scan", keys, v.tree.Scan)
	first, _ := slices.BinarySearch(keys, from)
	expect("Ascend", keys[first:], func(yield func(int, unsafe.Pointer) bool) { v.tree.Ascend(from, yield) })
	slices.Reverse(keys)
	expect("Reverse", keys, v.tree.Reverse)
	countNodes(t, v.tree.root, 0)
}

// countNodes also checks that no node is too empty or keeps a stale item.
func countNodes(t *testing.T, n *node[int], least int32) int {
	if n.count < least || slices.ContainsFunc(n.items[n.count:], func(it item[int]) bool { return it != item[int]{} }) {
		t.Fatalf("invalid node %+v", n)
	}
	nodes := 1
	for i := int32(0); n.branch && i < n.count; i++ {
		nodes += countNodes(t, n.child(i), minItems)
	}
	return nodes
}

func TestAscendingKeysFillNodes(t *testing.T) {
	const keys = 20_000
	for _, runs := range []int{1, 10} { // an index by user has a run for each
		tree := New(cmp.Less[int])
		for i := range keys {
			tree.Set(i%runs*keys+i, unsafe.Pointer(t))
		}
		if nodes := countNodes(t, tree.root, 0); nodes > keys/(maxItems-3) {
			t.Errorf("%d runs take %d nodes", runs, nodes)
		}
	}
}
