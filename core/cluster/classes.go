package cluster

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// maxClasses bounds what Classes remembers: names of users and accounts may be anyone's
// invention.
const maxClasses = 1 << 14

// Classes finds the classes of jobs and remembers them, for one goroutine. The zero value
// is ready to use.
type Classes struct {
	// Unbounded keeps every class, and so every Limit.Number, until the rules change.
	// The owner then bounds the memory by replacing the value.
	Unbounded bool

	// RoundUp counts requests as clusters below feature.Shares do. It must be set before the first call of Of.
	RoundUp bool

	rules   *Rules
	known   map[Key]*Class
	lastKey Key // the last answer: neighbours in the queue are often alike
	last    *Class
	counts  []Count // by number
	numbers map[numbered]uint32
	levels  map[Level]*Level // see shared
}

// numbered is what has a number. A count has one for each of its maximums, because a policy sees one for each number.
type numbered struct {
	Count
	most uint64
}

// Counts returns the counts that the classes given so far take of, by Limit.Number. They are
// shared: do not change them.
func (c *Classes) Counts() []Count { return c.counts }

// number gives each count that jobs hold a number, the same in every class.
func (c *Classes) number(limits []Limit) {
	for i := range limits {
		key := numbered{limits[i].Count, limits[i].Most}
		n, known := c.numbers[key]
		if !known {
			n = uint32(len(c.counts))
			c.numbers[key] = n
			c.counts = append(c.counts, limits[i].Count)
		}
		limits[i].Number = n
	}
}

// Of returns the class of a job by the rules.
func (c *Classes) Of(rules *Rules, job *core.JobSpec) *Class {
	if c.rules != rules || !c.Unbounded && len(c.known) > maxClasses {
		*c = Classes{Unbounded: c.Unbounded, RoundUp: c.RoundUp, rules: rules}
		c.known, c.numbers = map[Key]*Class{}, map[numbered]uint32{}
	}
	key := KeyOf(job)
	if c.last != nil && key == c.lastKey {
		return c.last
	}
	class := c.known[key]
	if class == nil {
		class = rules.Class(key)
		class.licenses, class.roundsUp = slices.Clone(class.licenses), c.RoundUp
		c.number(class.held)
		c.number(class.licenses)
		c.known[key] = class
	}
	c.lastKey, c.last = key, class
	return class
}
