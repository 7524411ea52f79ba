package wire

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestKeyedCommandKeepsItsKeyOrIsRefused(t *testing.T) {
	keyed := core.Keyed{
		Command: core.Audited{Command: core.DrainNode{Name: "n1"}, Event: core.AuditEvent{User: "ann"}}, Key: "k", Sealed: []byte{1},
	}
	data, err := EncodeCommand(keyed)
	if err != nil {
		t.Fatal(err)
	}
	if decoded, err := DecodeCommand(data); err != nil || !cmp.Equal(decoded, core.Command(keyed)) {
		t.Errorf("decoded %+v: %v", decoded, err)
	}
	if _, err := EncodeCommand(core.Keyed{Command: keyed.Command}); core.KindOf(err) != core.Invalid {
		t.Errorf("without a key: %v", err)
	}
}
