package meter

import (
	"bytes"
	"testing"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// calling is a module whose function "f" answers 9 if function 1 gives anything but 0, else 7. The other functions follow.
func calling(between []byte, functions ...[]byte) []byte {
	f := join([]byte{opBlock, blockEmpty, opLocalGet, 0, opCall, 1}, between, []byte{opBrIf, 0, opI32Const, 7, opReturn, opEnd, opI32Const, 9})
	types, bodies := [][]byte{{0}}, [][]byte{body(1, f...)}
	for _, code := range functions {
		types, bodies = append(types, []byte{0}), append(bodies, body(1, code...))
	}
	return assemble(
		section(wasmfile.SectionType, functionType("\x7f", "\x7f")),
		section(wasmfile.SectionFunction, types...),
		section(wasmfile.SectionGlobal, []byte{i32, 1, opI32Const, 0, opEnd}),
		section(wasmfile.SectionExport, export("f", 0, 0)),
		section(wasmfile.SectionCode, bodies...),
	)
}

func TestCodeEndsBehindCallsThatNeverReturnZero(t *testing.T) {
	one, moved := []byte{opI32Const, 1}, []byte{opGlobalGet, 0, opLocalSet, 1}
	next := []byte{opLocalGet, 0, opCall, 2}
	for name, test := range map[string]struct {
		between []byte
		called  [][]byte
		ends    bool
	}{
		"1":                          {nil, [][]byte{one}, true},
		"1, and the stack has moved": {moved, [][]byte{one}, true},
		"1 in two places":            {nil, [][]byte{{opLocalGet, 0, opIf, blockEmpty, opI32Const, 1, opReturn, opEnd, opI32Const, 1}}, true},
		"what the next one gives":    {nil, [][]byte{next, one}, true},
		"what the next one gives, which may be 0": {nil, [][]byte{next, {opLocalGet, 0}}, false},
		"its own answer":                     {nil, [][]byte{{opLocalGet, 0, opCall, 1}}, false},
		"0 sometimes":                        {nil, [][]byte{{opLocalGet, 0, opIf, blockEmpty, opI32Const, 0, opReturn, opEnd, opI32Const, 1}}, false},
		"0 by a branch out":                  {nil, [][]byte{{opI32Const, 0, opLocalGet, 0, opBrIf, 0, opDrop, opI32Const, 1}}, false},
		"0 by a table":                       {nil, [][]byte{{opBlock, blockEmpty, opI32Const, 0, opLocalGet, 0, opBrTable, 1, 1, 1, opEnd, opI32Const, 1}}, false},
		"1, and something else is looked at": {[]byte{opLocalSet, 1, opLocalGet, 0}, [][]byte{one}, false},
	} {
		t.Run(name, func(t *testing.T) {
			module := calling(test.between, test.called...)
			m, err := parse(module)
			if err != nil {
				t.Fatal(err)
			}
			u := unending{known: map[uint32]bool{}}
			for r, n := m.count(wasmfile.SectionCode); n > 0; n-- {
				u.bodies = append(u.bodies, r.Vector())
			}
			if ends := !bytes.Equal(u.cut(u.bodies[0]), u.bodies[0]); ends != test.ends {
				t.Errorf("it ends there: %v, want %v", ends, test.ends)
			}
			agree(t, module)
		})
	}
}
