package meter

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
	"github.com/rowelhq/rowel/test/testenv"
)

// tangled is a module of one function "f" as the Go compiler writes it: it is given the number of the part
// at which it begins, and returns local 1. The function of the host is at hand.
func tangled(parts ...[]byte) []byte {
	n := byte(len(parts))
	code := append([]byte{opBlock, blockEmpty, opLoop, blockEmpty}, bytes.Repeat([]byte{opBlock, blockEmpty}, len(parts))...)
	code = append(code, opLocalGet, 0, opBrTable, n)
	for i := range n {
		code = append(code, i)
	}
	code = append(code, n-1, opEnd)
	for _, part := range parts {
		code = append(append(code, part...), opEnd)
	}
	return assemble(
		section(wasmfile.SectionType, functionType("\x7f", "\x7f")),
		section(wasmfile.SectionImport, importFunction("host", "next", 0)),
		section(wasmfile.SectionFunction, []byte{0}),
		section(wasmfile.SectionMemory, []byte{0, 64}),
		section(wasmfile.SectionExport, export("f", 0, 1)),
		section(wasmfile.SectionCode, body(4, append(code, opUnreachable, opEnd, opLocalGet, 1)...)),
	)
}

// jumpFrom is how part i of n goes on at another, out of so many blocks of its own.
func jumpFrom(i, n, to, nested int) []byte {
	return []byte{opI32Const, byte(to), opLocalSet, 0, opBr, byte(n - 1 - i + nested)}
}

// count adds one to local 1, and goes on at another part unless it is that many.
func count(i, n, to int, most byte) []byte {
	return join([]byte{opLocalGet, 1, opI32Const, 1, opI32Add, opLocalTee, 1, opI32Const, most, opI32Sub, opIf, blockEmpty}, jumpFrom(i, n, to, 1), []byte{opEnd})
}

func TestFunctionOfTheGoCompilerGetsItsLoops(t *testing.T) {
	leave := []byte{opBr, 1}
	for name, test := range map[string]struct {
		module []byte
		from   uint64
		fuel   int64
	}{
		"a loop costs a unit a turn": {tangled(count(0, 2, 0, 50), leave), 0, 51},
		"so does one that begins at its condition, which leads to the table once": {
			tangled(jumpFrom(0, 4, 2, 0), []byte{opNop}, count(2, 4, 1, 50), leave), 0, 51,
		},
		"who enters in the middle comes to it": {tangled([]byte{opNop}, count(1, 3, 0, 50), leave), 1, 51},
		"a jump forward costs nothing":         {tangled(jumpFrom(0, 3, 2, 0), []byte{opUnreachable}, join(count(2, 3, 2, 1), leave)), 0, 1},
		"a loop that calls stays as it is": {
			tangled([]byte{opLocalGet, 1, opCall, 0, opLocalTee, 1, opI32Const, 50, opI32Sub, opIf, blockEmpty, opI32Const, 0, opLocalSet, 0, opBr, 2, opEnd}, leave),
			0, 50 * (1 + HostCallUnits),
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := mustStart(t, mustInstrument(t, test.module), 1e9, 1e6)
			if _, err := g.call(t.Context(), "f", test.from); err != nil {
				t.Fatal(err)
			}
			if got := g.fuel(); got != test.fuel {
				t.Errorf("it costs %d units, want %d", got, test.fuel)
			}
			agree(t, test.module)
		})
	}
}

func TestGoroutinesGoOnOnlyWhereTheirFunctionStored(t *testing.T) {
	stores := append(appendI64([]byte{opI64Const}, firstAddress<<16|2), opDrop)
	deferred := join([]byte{opNop}, pushAddress, []byte{opDrop})
	module := mustInstrument(t, tangled(stores, []byte{opNop}, []byte{opNop}, []byte{opNop}, deferred, []byte{opBr, 1}))
	for from, enters := range []bool{true, false, true, false, true, false} {
		_, err := mustStart(t, module, 1e9, 1e6).call(t.Context(), "f", uint64(from))
		if (err == nil) != enters {
			t.Errorf("at part %d: %v", from, err)
		}
	}
}

func TestWhatTheGoCompilerWouldNotWriteStaysAsItIs(t *testing.T) {
	leave := []byte{opBr, 1}
	for name, module := range map[string][]byte{
		"reads the number":                 tangled([]byte{opLocalGet, 0, opLocalSet, 1}, leave),
		"keeps the number for later":       tangled([]byte{opI32Const, 1, opLocalTee, 0, opDrop}, leave),
		"jumps with the number as it was":  tangled([]byte{opLocalGet, 1, opIf, blockEmpty, opI32Const, 1, opLocalSet, 0, opNop, opBr, 2, opEnd}, leave),
		"branches to a part":               tangled([]byte{opBr, 0}, leave),
		"branches through a table":         tangled([]byte{opI32Const, 0, opBrTable, 0, 1}, leave),
		"jumps to the loop on a condition": tangled([]byte{opLocalGet, 1, opI32Const, 1, opLocalSet, 0, opBrIf, 1}, leave),
	} {
		t.Run(name, func(t *testing.T) {
			m, err := parse(module)
			if err != nil {
				t.Fatal(err)
			}
			r, _ := m.count(wasmfile.SectionCode)
			if body := r.Vector(); !bytes.Equal(untangle(body, 0), body) {
				t.Error("it was changed")
			}
			agree(t, module)
		})
	}
}

func TestLoopsInLoopsDoNotSwell(t *testing.T) {
	// Each part jumps back to itself and to all before it, and can be entered from all others.
	const n = 40
	var parts [][]byte
	for i := range n {
		var part []byte
		for to := range n {
			part = append(part, count(i, n, to, byte(to))...)
		}
		parts = append(parts, part)
	}
	module := tangled(append(parts, []byte{opBr, 1})...)
	if metered := mustInstrument(t, module); len(metered) > 5*len(module) {
		t.Errorf("%d bytes become %d", len(module), len(metered))
	}
}

// tangle writes a function of parts that go on at one another in every way.
func (a *author) tangle() []byte {
	n := 2 + int(a.next(7))
	var parts [][]byte
	for i := range n - 1 {
		a.out = nil
		for range a.next(3) {
			a.emit(opLocalGet, 1+a.next(3), opI32Const, a.next(60), opI32Add, opLocalSet, 1+a.next(3))
		}
		nested := 0
		if a.next(3) > 0 {
			a.emit(opLocalGet, 1+a.next(3), opI32Const, a.next(60), 0x49, opIf, blockEmpty) // less than
			nested = 1
		}
		switch to := int(a.next(byte(n))); a.next(6) {
		case 0:
			a.emit(opLocalGet, 2, opCall, 0, opLocalSet, 1+a.next(3))
		case 1:
			a.emit(opBr, byte(n-i+nested)) // out of the loop
		case 2:
			a.emit(opLocalGet, 3, opReturn)
		case 3:
			a.emit(opLocalGet, 3, opBrIf, byte(n-i+nested))
		default:
			a.emit(jumpFrom(i, n, to, nested)...)
		}
		if nested > 0 {
			a.emit(opEnd)
		}
		parts = append(parts, a.out)
	}
	return tangled(append(parts, []byte{opNop})...)
}

func TestTangledModulesAgree(t *testing.T) {
	testenv.Slow(t)
	source := rand.NewChaCha8([32]byte{})
	changed := 0
	for i := range 300 {
		choices := make([]byte, 200)
		_, _ = source.Read(choices)
		module := (&author{choices: choices}).tangle()
		if err := valid(t.Context(), module); err != nil {
			t.Fatalf("module %d is not valid: %v", i, err)
		}
		agree(t, module)
		m, _ := parse(module)
		r, _ := m.count(wasmfile.SectionCode)
		if body := r.Vector(); !bytes.Equal(untangle(body, 0), body) {
			changed++
		}
	}
	if changed < 200 {
		t.Errorf("only %d of 300 functions were changed", changed)
	}
}

func FuzzTangledModulesAgree(f *testing.F) {
	f.Add([]byte("\x05\x01\x05\x02\x07\x01\x0a\x00\xff\x0f\x01\x0b\x05\x09\x02\x0d\x00\x01\x02"))
	f.Fuzz(func(t *testing.T, choices []byte) { agree(t, (&author{choices: choices}).tangle()) })
}
