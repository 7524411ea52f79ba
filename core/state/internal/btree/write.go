package btree

import "unsafe"

// Set stores a value and returns the one that it replaces, or nil.
func (t *Tree[K]) Set(key K, value unsafe.Pointer) (before unsafe.Pointer) {
	t.root = t.own(t.root)
	before, right := t.set(t.root, item[K]{key, value})
	if right != nil {
		items := [maxItems]item[K]{t.root.link(), right.link()}
		t.root = &node[K]{generation: t.generation, count: 2, branch: true, items: items}
	}
	return before
}

// set stores an item below an owned node. If that splits the node, it returns the right half.
func (t *Tree[K]) set(n *node[K], it item[K]) (before unsafe.Pointer, right *node[K]) {
	if !n.branch {
		i, found := t.find(n, it.key)
		if found {
			before, n.items[i] = n.items[i].value, it
			return before, nil
		}
		t.length++
		return nil, n.insert(i, it)
	}
	i := t.route(n, it.key)
	if i > 0 && n.child(i).count == maxItems && n.child(i-1).count <= (maxItems+1)/2 {
		t.redistribute(n, i-1, maxItems) // ascending keys would leave the left half of each split half empty
		i = t.route(n, it.key)
	}
	if before, right = t.set(t.ownChild(n, i), it); right != nil {
		right = n.insert(i+1, right.link())
	}
	return before, right
}

// Delete removes a key and returns its value, or nil.
func (t *Tree[K]) Delete(key K) (before unsafe.Pointer) {
	t.root = t.own(t.root)
	before = t.delete(t.root, key)
	if t.root.branch && t.root.count == 1 {
		t.root = t.root.child(0)
	}
	return before
}

// delete removes a key below an owned node, which may be left with too few items.
func (t *Tree[K]) delete(n *node[K], key K) (before unsafe.Pointer) {
	if !n.branch {
		if i, found := t.find(n, key); found {
			before = n.items[i].value
			n.remove(i)
			t.length--
		}
		return before
	}
	i := t.route(n, key)
	if before = t.delete(t.ownChild(n, i), key); n.child(i).count < minItems {
		i = max(i-1, 0)
		count := n.child(i).count + n.child(i+1).count
		if count > maxItems {
			count /= 2
		}
		t.redistribute(n, i, count)
	}
	return before
}

// redistribute gives child i the first count of its own and the next child's items. The next child keeps the rest,
// or is removed.
func (t *Tree[K]) redistribute(n *node[K], i, count int32) {
	left, right := t.ownChild(n, i), t.ownChild(n, i+1)
	var buffer [2 * maxItems]item[K]
	all := append(append(buffer[:0], left.items[:left.count]...), right.items[:right.count]...)
	left.assign(all[:count])
	if right.assign(all[count:]); right.count == 0 {
		n.remove(i + 1)
	} else {
		n.items[i+1] = right.link()
	}
}

// own returns n, or a copy if it is shared.
func (t *Tree[K]) own(n *node[K]) *node[K] {
	if n.generation != t.generation {
		n = new(*n)
		n.generation = t.generation
	}
	return n
}

func (t *Tree[K]) ownChild(n *node[K], i int32) *node[K] {
	n.items[i].value = unsafe.Pointer(t.own(n.child(i)))
	return n.child(i)
}

// link returns the item for n in its parent.
func (n *node[K]) link() item[K] { return item[K]{n.items[0].key, unsafe.Pointer(n)} }

// insert adds an item at a position. If that splits the node, it returns the right half.
func (n *node[K]) insert(i int32, it item[K]) (right *node[K]) {
	if n.count == maxItems {
		const half = (maxItems + 1) / 2
		right = &node[K]{generation: n.generation, branch: n.branch}
		right.assign(n.items[half:])
		if n.assign(n.items[:half]); i >= half {
			n, i = right, i-half
		}
	}
	copy(n.items[i+1:], n.items[i:n.count])
	n.items[i] = it
	n.count++
	return right
}

func (n *node[K]) remove(i int32) {
	copy(n.items[i:], n.items[i+1:n.count])
	n.count--
	n.items[n.count] = item[K]{}
}

func (n *node[K]) assign(items []item[K]) {
	n.count = int32(copy(n.items[:], items))
	clear(n.items[n.count:])
}
