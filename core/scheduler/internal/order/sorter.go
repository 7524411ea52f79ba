package order

import "github.com/rowelhq/rowel/core/scheduler/internal/buffer"

// Sorter sorts numbers by keys. It is a radix sort: it takes linear time, and priorities differ in few bytes.
type Sorter struct {
	Items []Item // filled by the caller
	spare []Item
}

// Item is a number to sort.
type Item struct {
	Number uint32
	key    uint32
}

// By sorts the items by ascending key. It is stable, so the last call decides first.
func (s *Sorter) By(key func(number uint32) uint32) {
	items, sorted := s.Items, true
	var differing, last uint32
	for i := range items {
		k := key(items[i].Number)
		items[i].key = k
		differing, sorted, last = differing|(k^items[0].key), sorted && k >= last, k
	}
	for shift := 0; !sorted && shift < 32; shift += 8 {
		if byte(differing>>shift) == 0 {
			continue
		}
		var next [256]int
		for _, item := range s.Items {
			next[byte(item.key>>shift)]++
		}
		sum := 0
		for digit, n := range next {
			next[digit], sum = sum, sum+n
		}
		into := buffer.Resize(s.spare, len(s.Items))
		for _, item := range s.Items {
			into[next[byte(item.key>>shift)]] = item
			next[byte(item.key>>shift)]++
		}
		s.Items, s.spare = into, s.Items
	}
}
