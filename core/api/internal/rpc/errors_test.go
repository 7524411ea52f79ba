package rpc

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestErrorKindsAndSentencesCrossTheWire(t *testing.T) {
	for kind := range codes {
		sent := core.Errorf(kind, "a sentence about %s", kind)
		got := FromStatus(ToStatus(sent))
		if core.KindOf(got) != kind || got.Error() != sent.Error() {
			t.Errorf("%s arrives as %s: %v", kind, core.KindOf(got), got)
		}
	}
}
