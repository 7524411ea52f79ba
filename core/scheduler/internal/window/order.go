package window

import (
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// order holds the eligible jobs in the orders that policies use. Higher partition tiers come first in both.
type order struct {
	byPriority []eligible.Entry // may be the queue's own slice
	byAge      []eligible.Entry // likewise; nil: the same as byPriority, or not needed

	buffers     [2][]eligible.Entry
	keys, spare []sortKey
}

type sortKey struct {
	key   uint64
	index uint32 // in the queue
}

func (o *order) sortByPriority(q *eligible.Queue) {
	o.byAge = nil
	o.byPriority = o.sorted(q.Entries, &o.buffers[0], func(e *eligible.Entry) uint64 { return uint64(^e.Priority) })
}

func (o *order) sortByAge(q *eligible.Queue) {
	byAge := o.sorted(q.Entries, &o.buffers[1], func(e *eligible.Entry) uint64 { return uint64(q.Submitted(e)) ^ 1<<63 })
	for i := range byAge {
		if byAge[i].Record != o.byPriority[i].Record {
			o.byAge = byAge
			return
		}
	}
}

// sorted returns the entries by tier, then key, then ID.
func (o *order) sorted(byID []eligible.Entry, into *[]eligible.Entry, key func(*eligible.Entry) uint64) []eligible.Entry {
	o.keys = buffer.Resize(o.keys, len(byID))
	tiered := false
	for i := range byID {
		o.keys[i] = sortKey{key(&byID[i]), uint32(i)}
		tiered = tiered || byID[i].Tier != byID[0].Tier
	}
	moved := o.sortKeys()
	if tiered {
		for i := range o.keys {
			o.keys[i].key = uint64(^byID[o.keys[i].index].Tier)
		}
		moved = o.sortKeys() || moved
	}
	if !moved {
		return byID
	}
	*into = buffer.Resize(*into, len(byID))
	for i, k := range o.keys {
		(*into)[i] = byID[k.index]
	}
	return *into
}

// sortKeys is a stable radix sort: it takes linear time, and priorities differ in few bytes.
func (o *order) sortKeys() (moved bool) {
	var differing uint64
	for i := 1; i < len(o.keys); i++ {
		differing |= o.keys[i].key ^ o.keys[0].key
		moved = moved || o.keys[i].key < o.keys[i-1].key
	}
	for shift := 0; moved && shift < 64; shift += 8 {
		if byte(differing>>shift) == 0 {
			continue
		}
		var next [256]int
		for _, k := range o.keys {
			next[byte(k.key>>shift)]++
		}
		sum := 0
		for digit, n := range next {
			next[digit], sum = sum, sum+n
		}
		o.spare = buffer.Resize(o.spare, len(o.keys))
		for _, k := range o.keys {
			o.spare[next[byte(k.key>>shift)]] = k
			next[byte(k.key>>shift)]++
		}
		o.keys, o.spare = o.spare, o.keys
	}
	return moved
}
