package scheduler

// entry is an eligible job: one that only resources or other jobs can keep from starting.
// It repeats the values that select the window, so that a pass over the queue reads memory in sequence.
type entry struct {
	at       uint32 // in judgements.list
	tier     uint32
	priority uint32
	set      uint32
	kin      uint32
	memory   uint32
	limit    uint32
	groups
	fits bool // set only if the queue is longer than the window
}

// queue holds the eligible jobs in the orders that policies use. Higher partition tiers come first in both.
type queue struct {
	byID       []entry
	byPriority []entry // may be byID itself
	byAge      []entry // likewise; nil: the same as byPriority, or not needed

	buffers     [2][]entry
	keys, spare []sortKey
}

type sortKey struct {
	key   uint64
	index uint32 // in byID
}

func (q *queue) sortByPriority() {
	q.byAge = nil
	q.byPriority = q.sorted(&q.buffers[0], func(e *entry) uint64 { return uint64(^e.priority) })
}

func (q *queue) sortByAge(jobs []judgement) {
	byAge := q.sorted(&q.buffers[1], func(e *entry) uint64 { return uint64(jobs[e.at].submitted) ^ 1<<63 })
	for i := range byAge {
		if byAge[i].at != q.byPriority[i].at {
			q.byAge = byAge
			return
		}
	}
}

// sorted returns the entries by tier, then key, then ID.
func (q *queue) sorted(buffer *[]entry, key func(*entry) uint64) []entry {
	q.keys = sized(q.keys, len(q.byID))
	tiered := false
	for i := range q.byID {
		q.keys[i] = sortKey{key(&q.byID[i]), uint32(i)}
		tiered = tiered || q.byID[i].tier != q.byID[0].tier
	}
	moved := q.sortKeys()
	if tiered {
		for i := range q.keys {
			q.keys[i].key = uint64(^q.byID[q.keys[i].index].tier)
		}
		moved = q.sortKeys() || moved
	}
	if !moved {
		return q.byID
	}
	*buffer = sized(*buffer, len(q.byID))
	for i, k := range q.keys {
		(*buffer)[i] = q.byID[k.index]
	}
	return *buffer
}

// sortKeys is a stable radix sort: it takes linear time, and priorities differ in few bytes.
func (q *queue) sortKeys() (moved bool) {
	var differing uint64
	for i := 1; i < len(q.keys); i++ {
		differing |= q.keys[i].key ^ q.keys[0].key
		moved = moved || q.keys[i].key < q.keys[i-1].key
	}
	for shift := 0; moved && shift < 64; shift += 8 {
		if byte(differing>>shift) == 0 {
			continue
		}
		var next [256]int
		for _, k := range q.keys {
			next[byte(k.key>>shift)]++
		}
		sum := 0
		for digit, n := range next {
			next[digit], sum = sum, sum+n
		}
		q.spare = sized(q.spare, len(q.keys))
		for _, k := range q.keys {
			q.spare[next[byte(k.key>>shift)]] = k
			next[byte(k.key>>shift)]++
		}
		q.keys, q.spare = q.spare, q.keys
	}
	return moved
}
