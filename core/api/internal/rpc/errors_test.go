package rpc

import (
	"errors"
	"testing"

	"connectrpc.com/connect"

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

func TestStreamThatLosesItsConnectionHasAnUnknownOutcome(t *testing.T) {
	lost := connect.NewError(connect.CodeInternal, errors.New("protocol error: incomplete envelope: http2: client connection lost"))
	if err := FromStatus(lost); core.KindOf(err) != core.Unknown {
		t.Errorf("%v has the kind %s, which is not retried", err, core.KindOf(err))
	}
}
