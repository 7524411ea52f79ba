package input

import (
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// dictionary writes a picture's strings and its lists of pairs.
type dictionary struct {
	picture   *abi.Picture
	numbers   map[string]uint32            // of the strings of this cycle
	lists     map[string]uint32            // by their contents
	permanent struct{ strings, bytes int } // the prefix that nextCycle keeps
}

func (d *dictionary) reset(p *abi.Picture) {
	*d = dictionary{picture: p, numbers: map[string]uint32{}, lists: map[string]uint32{}}
	d.nextCycle()
}

func (d *dictionary) nextCycle() {
	p := d.picture
	p.StringEnds, p.StringBytes = p.StringEnds[:d.permanent.strings], p.StringBytes[:d.permanent.bytes]
	clear(d.numbers)
	clear(d.lists)
}

// addPermanent adds a string that lasts until reset. It must precede the first add.
func (d *dictionary) addPermanent(s string) uint32 {
	number := d.append(s)
	d.permanent.strings, d.permanent.bytes = len(d.picture.StringEnds), len(d.picture.StringBytes)
	return number
}

// add returns the number of a string in this cycle. Equal strings have equal numbers.
func (d *dictionary) add(s string) uint32 {
	number, known := d.numbers[s]
	if !known {
		number = d.append(s)
		d.numbers[s] = number
	}
	return number
}

func (d *dictionary) append(s string) uint32 {
	p := d.picture
	p.StringBytes = append(p.StringBytes, s...)
	p.StringEnds = append(p.StringEnds, uint32(len(p.StringBytes)))
	return uint32(len(p.StringEnds) - 1)
}

// addPairs returns the number of a list of alternating keys and values.
func (d *dictionary) addPairs(pairs []string) uint32 {
	if len(pairs) == 0 {
		return 0
	}
	contents := strings.Join(pairs, "\x00")
	list, known := d.lists[contents]
	if !known {
		c := &d.picture.Pairs
		for i := 0; i < len(pairs); i += 2 {
			c.Key, c.Value = append(c.Key, d.add(pairs[i])), append(c.Value, d.add(pairs[i+1]))
		}
		list, c.End = uint32(len(c.End)), append(c.End, uint32(len(c.Key)))
		d.lists[contents] = list
	}
	return list
}
