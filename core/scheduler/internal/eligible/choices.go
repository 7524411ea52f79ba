package eligible

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
)

// A job with several variants prefers the one that has room first, which changes as jobs start and end. Only the order of
// those times matters, and a long queue has few distinct combinations of them. So each cycle checks the combinations, and
// visits only the jobs whose order has changed.

// choice is the variants of some cohorts, without all that does not decide when they have room.
type choice struct {
	options []uint32 // in choices.requests
	order   []int    // see choices.order
	changed uint64   // the last Queue.Updates that found another order
}

// choices watches the order of variants. Its numbers start at 1.
type choices struct {
	all      []choice
	numbers  map[string]uint32 // by the encoded options
	requests []Request
	options  map[availableKey]uint32
	ties     map[[2]uint32]int // how the priorities of two associations compare

	key []byte // scratch
}

func (cs *choices) reset() {
	*cs = choices{numbers: map[string]uint32{}, options: map[availableKey]uint32{}, ties: map[[2]uint32]int{}}
}

// watchChoice returns the number of the choice between some requests of one job.
func (q *Queue) watchChoice(requests []Request) uint32 {
	cs := &q.choices
	options, owners := make([]uint32, 0, 8), make([]uint32, 0, 8)
	cs.key = cs.key[:0]
	for i := range requests {
		option, isNew := buffer.Number(cs.options, requests[i].availableKey())
		if isNew {
			cs.requests = append(cs.requests, requests[i])
		}
		options = append(options, option)
		cs.key = binary.AppendUvarint(cs.key, uint64(option))
		if q.Priorities.Weights().FairShare == 0 { // the other factors change only with the rules
			continue
		}
		owner := q.associations.of(requests[i].Spec, q.Priorities)
		for _, other := range owners {
			cs.ties[[2]uint32{other, owner}] = q.associations.compare(other, owner)
		}
		owners = append(owners, owner)
	}
	number, isNew := buffer.Number(cs.numbers, string(cs.key))
	if isNew {
		cs.all = append(cs.all, choice{options: slices.Clone(options), order: cs.order(&q.Assessor, options)})
	}
	return number + 1
}

// order returns for each option 0 if it has room now, and otherwise one more than the number of earlier options.
func (cs *choices) order(a *Assessor, options []uint32) []int {
	times := make([]int64, len(options))
	order := make([]int, len(options))
	for i, option := range options {
		times[i] = a.availableAt(&cs.requests[option])
	}
	sorted := slices.Sorted(slices.Values(times))
	for i, at := range times {
		if at > 0 {
			order[i] = 1 + slices.Index(sorted, at)
		}
	}
	return order
}

// checkChoices marks the records whose variants now have another order.
func (q *Queue) checkChoices() {
	cs, repriced := &q.choices, false
	for pair, before := range cs.ties {
		if now := q.associations.compare(pair[0], pair[1]); now != before {
			cs.ties[pair], repriced = now, true
		}
	}
	if q.Unchanged && !repriced {
		return
	}
	changed := make([]bool, 1+len(cs.all))
	for i := range cs.all {
		c := &cs.all[i]
		if len(c.options) < 2 {
			continue
		}
		if order := cs.order(&q.Assessor, c.options); repriced || !slices.Equal(order, c.order) {
			c.order, c.changed, changed[i+1], q.Unchanged = order, q.Updates, true, false
		}
	}
	q.records.markBy(q.records.choices, changed)
}

// changedSince reports whether a choice has changed its order after an update.
func (cs *choices) changedSince(number uint32, update uint64) bool {
	return number != 0 && cs.all[number-1].changed > update
}

func (as *associations) compare(a, b uint32) int {
	return cmp.Compare(as.all[a].priority, as.all[b].priority)
}
