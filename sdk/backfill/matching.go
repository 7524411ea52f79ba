package backfill

// matching gives each of several requests its own nodes, if that is possible at all. Each takes its best candidates
// first, and leaves one to a later request only if that has no other (an augmenting path).
type matching struct {
	sets   [][]uint64 // the candidates of each request
	ranked [][]pair   // those that it has not tried yet, best first
	owned  [][]uint64
	taken  []uint64 // by any
}

// match returns a node set for each request, or nil. rank orders the candidates of a request.
func match(sets [][]uint64, counts []uint32, rank func(request int, node uint32) pair) [][]uint64 {
	if !enough(sets, counts) {
		return nil
	}
	words := len(sets[0])
	m, visited := matching{sets: sets, taken: make([]uint64, words)}, make([]bool, len(sets))
	for i, set := range sets {
		candidates := make([]pair, 0, sizeOf(set))
		for n := range members(set) {
			candidates = append(candidates, rank(i, n))
		}
		candidates, _ = sortPairs(candidates, make([]pair, len(candidates)))
		m.ranked, m.owned = append(m.ranked, candidates), append(m.owned, make([]uint64, words))
		for range counts[i] {
			clear(visited)
			if !m.grow(i, visited) {
				return nil
			}
		}
	}
	return m.owned
}

// enough reports whether the sets have as many nodes as each request needs, and as all need together.
func enough(sets [][]uint64, counts []uint32) bool {
	all, total := make([]uint64, len(sets[0])), uint32(0)
	for i, set := range sets {
		if sizeOf(set) < counts[i] {
			return false
		}
		unite(all, set)
		total += counts[i]
	}
	return sizeOf(all) >= total
}

// grow gives a request one more node: a free one, or one of another request that can get a replacement.
func (m *matching) grow(i int, visited []bool) bool {
	visited[i] = true
	for ; len(m.ranked[i]) > 0; m.ranked[i] = m.ranked[i][1:] {
		if n := uint32(m.ranked[i][0].second); !has(m.taken, n) {
			include(m.taken, n)
			include(m.owned[i], n)
			return true
		}
	}
	for other := range m.owned {
		for n := range intersection(m.sets[i], m.owned[other]) {
			if visited[other] || !m.grow(other, visited) {
				break
			}
			exclude(m.owned[other], n)
			include(m.owned[i], n)
			return true
		}
	}
	return false
}
