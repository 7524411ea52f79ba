package backfill

// pair is a sort key of two words, compared first then second.
type pair struct{ first, second uint64 }

func (p pair) less(q pair) bool {
	return p.first < q.first || p.first == q.first && p.second < q.second
}

// sortPairs sorts by radix: comparing is what a guest does slowly. Bytes that all pairs
// share, which are most, cost no pass, nor does a word by which the pairs are in order already. It
// returns the sorted pairs and the other array: which is which depends on the passes.
func sortPairs(pairs, spare []pair) (sorted, other []pair) {
	differFirst, differSecond := differ(pairs)
	for shift := 0; shift < 64; shift += 8 {
		if differSecond>>shift&0xff != 0 {
			sortBySecond(spare, pairs, shift)
			pairs, spare = spare, pairs
		}
	}
	for shift := 0; shift < 64; shift += 8 {
		if differFirst>>shift&0xff != 0 {
			sortByFirst(spare, pairs, shift)
			pairs, spare = spare, pairs
		}
	}
	return pairs, spare
}

// differ returns the bits of each word that are to be sorted by. As each pass keeps the order of equal pairs, the second
// word needs none if it is in order; then, neither does the first if it is too.
func differ(pairs []pair) (first, second uint64) {
	if len(pairs) == 0 {
		return 0, 0
	}
	var before pair
	one := pairs[0]
	firstInOrder, secondInOrder := true, true
	for _, p := range pairs {
		first |= p.first ^ one.first
		second |= p.second ^ one.second
		firstInOrder = firstInOrder && before.first <= p.first
		secondInOrder = secondInOrder && before.second <= p.second
		before = p
	}
	if secondInOrder {
		second = 0
		if firstInOrder {
			first = 0
		}
	}
	return first, second
}

func sortByFirst(dst, src []pair, shift int) {
	var ends [257]int
	for i := range src {
		ends[src[i].first>>shift&0xff+1]++
	}
	for i := 1; i < len(ends); i++ {
		ends[i] += ends[i-1]
	}
	for i := range src {
		at := &ends[src[i].first>>shift&0xff]
		dst[*at] = src[i]
		*at++
	}
}

func sortBySecond(dst, src []pair, shift int) {
	var ends [257]int
	for i := range src {
		ends[src[i].second>>shift&0xff+1]++
	}
	for i := 1; i < len(ends); i++ {
		ends[i] += ends[i-1]
	}
	for i := range src {
		at := &ends[src[i].second>>shift&0xff]
		dst[*at] = src[i]
		*at++
	}
}
