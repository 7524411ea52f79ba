package input

import (
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// spareEntries is how many texts and lists a dictionary keeps beyond four times those of the last cycle.
const spareEntries = 4096

// dictionary writes an input's strings and its lists of pairs. Each cycle numbers them again, in the order of their
// first use. A caller that keeps a *text or a *pairList saves hashing its contents in later cycles.
type dictionary struct {
	picture   *abi.Picture
	texts     map[string]*text
	lists     map[string]*pairList         // by their contents
	permanent struct{ strings, bytes int } // the prefix that nextCycle keeps

	cycle      uint64
	generation uint64 // changes when the texts and lists that callers have kept become invalid
}

// numbering is the number that an entry has in one cycle.
type numbering struct {
	cycle  uint64
	number uint32
}

type text struct {
	numbering
	value []byte
	short [24]byte // backs a value that fits, which is then in the same cache line
}

// pairList has alternating keys and values. nil is the empty list.
type pairList struct {
	numbering
	pairs []*text
}

func (d *dictionary) reset(p *abi.Picture) {
	*d = dictionary{picture: p, generation: d.generation}
	d.forget()
	d.nextCycle()
}

func (d *dictionary) forget() {
	d.texts, d.lists = map[string]*text{}, map[string]*pairList{}
	d.generation++
}

func (d *dictionary) nextCycle() {
	p := d.picture
	if used := len(p.StringEnds) + len(p.Pairs.End); len(d.texts)+len(d.lists) > 4*used+spareEntries {
		d.forget()
	}
	p.StringEnds, p.StringBytes = p.StringEnds[:d.permanent.strings], p.StringBytes[:d.permanent.bytes]
	d.cycle++
}

// addPermanent adds a string that lasts until reset. It must precede the first add.
func (d *dictionary) addPermanent(s string) uint32 {
	number := d.append([]byte(s))
	d.permanent.strings, d.permanent.bytes = len(d.picture.StringEnds), len(d.picture.StringBytes)
	return number
}

// add returns the number of a string in this cycle. Equal strings have equal numbers.
func (d *dictionary) add(s string) uint32 { return d.addText(d.textOf(s)) }

// textOf returns the entry of a string, which is not in the input before addText.
func (d *dictionary) textOf(s string) *text {
	t := d.texts[s]
	if t == nil {
		t = &text{}
		t.value = append(t.short[:0], s...)
		d.texts[s] = t
	}
	return t
}

func (d *dictionary) addText(t *text) uint32 {
	if t.cycle != d.cycle {
		t.numbering = numbering{cycle: d.cycle, number: d.append(t.value)}
	}
	return t.number
}

func (d *dictionary) append(s []byte) uint32 {
	p := d.picture
	p.StringBytes = append(p.StringBytes, s...)
	p.StringEnds = append(p.StringEnds, uint32(len(p.StringBytes)))
	return uint32(len(p.StringEnds) - 1)
}

// listOf returns the entry of a list of alternating keys and values, which is not in the input before addList.
func (d *dictionary) listOf(pairs []string) *pairList {
	if len(pairs) == 0 {
		return nil
	}
	contents := strings.Join(pairs, "\x00")
	list := d.lists[contents]
	if list == nil {
		list = &pairList{}
		for _, s := range pairs {
			list.pairs = append(list.pairs, d.textOf(s))
		}
		d.lists[contents] = list
	}
	return list
}

// addList returns the number of a list in this cycle.
func (d *dictionary) addList(list *pairList) uint32 {
	if list == nil {
		return 0
	}
	if list.cycle != d.cycle {
		d.appendList(list)
	}
	return list.number
}

func (d *dictionary) appendList(list *pairList) {
	c := &d.picture.Pairs
	for i := 0; i < len(list.pairs); i += 2 {
		c.Key = append(c.Key, d.addText(list.pairs[i]))
		c.Value = append(c.Value, d.addText(list.pairs[i+1]))
	}
	list.numbering = numbering{cycle: d.cycle, number: uint32(len(c.End))}
	c.End = append(c.End, uint32(len(c.Key)))
}
