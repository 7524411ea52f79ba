package input

import (
	"strconv"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

func TestDictionaryForgetsStringsThatAreNoLongerUsed(t *testing.T) {
	var d dictionary
	p := &abi.Picture{}
	d.reset(p)
	first := d.generation
	for i := range 3 * spareEntries {
		d.nextCycle()
		name := "a name that is too long for an entry, " + strconv.Itoa(i)
		if d.add("short") != 0 || d.add(name) != 1 || d.add(name) != 1 || p.String(1) != name || len(p.StringEnds) != 2 {
			t.Fatalf("cycle %d has the strings %q", i, p.StringBytes)
		}
	}
	if len(d.texts) > spareEntries+16 || d.generation == first {
		t.Errorf("it keeps %d strings in generation %d", len(d.texts), d.generation)
	}
}
