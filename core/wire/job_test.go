package wire

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestComponentIsNoWholeJobToAnOlderController(t *testing.T) {
	m := FromJobRef(core.JobRef{ID: 7, Offset: new(uint32(1))})
	if got := ToJobRef(m).String(); got != "7+1" {
		t.Errorf("it is read back as %s", got)
	}
	m.Offset = nil
	if older := ToJobRef(m); older.Index == nil || *older.Index < 1<<31 {
		t.Errorf("without the offset it names %s", older)
	}
}
