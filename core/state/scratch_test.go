package state

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestScratchAgreesWithStore(t *testing.T) {
	r, store, scratch := newRandom(t), New(), NewScratch()
	r.plugins = true
	at := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	for index := uint64(1); index <= 2000; index++ {
		data := encode(t, r.command(t, store.View()))
		if index == 1 {
			data = encode(t, core.ReplaceSpec{By: "root", Bills: true, Spec: core.ClusterSpec{Licenses: "spare:1"}})
		}
		at = at.Add(time.Minute)
		want, err := store.Apply(index, at, data)
		must(err)
		var command core.Command
		command, err = wire.DecodeCommand(data[0])
		must(err)
		got, err := scratch.Apply(at, command)
		if err != nil || fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want[0]) {
			t.Fatalf("entry %d, %T: got %v (%v), want %v", index, command, got, err, want[0])
		}
		if index%50 == 0 && !reflect.DeepEqual(slices.Collect(scratch.View().state.Everything()), slices.Collect(store.View().state.Everything())) {
			t.Fatalf("the states differ after entry %d", index)
		}
	}
}
