package meter

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

var numberTypes = []byte{i32, i64, f32, f64, v128}

// withLocals is a module whose function has a local of each of numberTypes, and no result.
func withLocals(code []byte) []byte {
	locals := []byte{5, 1, i32, 1, i64, 1, f32, 1, f64, 1, v128}
	return assemble(
		section(wasmfile.SectionType, functionType("", "")),
		section(wasmfile.SectionFunction, []byte{0}),
		section(wasmfile.SectionMemory, []byte{0, 1}),
		section(wasmfile.SectionCode, appendVector(nil, join(locals, code, []byte{opEnd}))),
	)
}

// hasEffect reports whether wazero accepts an instruction with so many operands of some types, and with that result.
func hasEffect(t *testing.T, instruction []byte, e effect) bool {
	uses := [][]byte{{opLocalSet, 0}, {opLocalSet, 1}}
	if e.result == nothing {
		uses = [][]byte{nil}
	} else if e.result != other {
		uses = [][]byte{{opLocalSet, byte(slices.Index(numberTypes, e.result))}}
	}
	for types := range len(numberTypes) * len(numberTypes) {
		var operands []byte
		for i := range e.operands { // a third has the type of the second
			operands = append(operands, opLocalGet, byte([]int{types / 5, types % 5}[min(i, 1)]))
		}
		for _, use := range uses {
			if valid(t.Context(), withLocals(join(operands, instruction, use))) == nil {
				return true
			}
		}
	}
	return false
}

// withImmediates completes an opcode with zeros.
func withImmediates(opcode []byte) []byte {
	r := &wasmfile.Reader{Src: join(opcode, make([]byte, 16))}
	readInstruction(r)
	return r.Src[:r.At]
}

func TestEffectsAreThoseThatWazeroValidates(t *testing.T) {
	for op := byte(opI32Load); op <= opI64Extend32S; op++ {
		if !hasEffect(t, withImmediates([]byte{op}), effectOf(scalarEffects, op)) {
			t.Errorf("opcode %#x has another effect", op)
		}
	}
	unassigned := []byte("\x9a\xa2\xa5\xa6\xaf\xb0\xb2\xb3\xb4\xbb\xc2\xc5\xc6\xcf\xd0\xd2\xd3\xd4\xe2\xee")
	for sub := range uint32(simdLast + 1) {
		instruction := withImmediates(appendU32([]byte{opSIMD}, sub))
		if !slices.Contains(unassigned, byte(sub)) && !hasEffect(t, instruction, effectOf(vectorEffects, byte(sub))) {
			t.Errorf("vector opcode %#x has another effect", sub)
		}
	}
}

func TestTypesOfSelectsFollowBlocksAndCalls(t *testing.T) {
	condition, pick := []byte{opI32Const, 1}, []byte{opI32Const, 1, opSelect}
	twice := func(code ...byte) []byte { return join(bytes.Repeat(code, 2), pick) }
	for name, test := range map[string]struct {
		code []byte
		want byte
	}{
		"parameters":        {twice(opLocalGet, 0), f64},
		"locals":            {twice(opLocalGet, 2), i32},
		"imported globals":  {twice(opGlobalGet, 0), f32},
		"own globals":       {twice(opGlobalGet, 1), f64},
		"blocks":            {twice(opBlock, f64, opLocalGet, 0, opBr, 0, opEnd), f64},
		"imported function": {join([]byte{opLocalGet, 0, opCall, 0}, pick), f32},
		"indirect call":     {join([]byte{opLocalGet, 0}, condition, []byte{opCallIndirect, 1, 0}, pick), f32},
		"block with a type": {join([]byte{opLocalGet, 0, opBlock, 1, opCall, 0, opEnd}, pick), f32},
		"unreachable code":  {join([]byte{opUnreachable, opLocalGet, 0}, pick), f64},
		"no operands":       {[]byte{opLocalGet, 0, opBlock, blockEmpty, opUnreachable, opSelect, opDrop, opEnd}, other},
		"across a fill": {
			join([]byte{opLocalGet, 0, opLocalGet, 0}, bytes.Repeat(condition, 3), []byte{opBulk, bulkMemoryFill, 0}, pick), f64,
		},
		"in an else": {
			join([]byte{opLocalGet, 0}, condition, []byte{opIf, 1, opCall, 0, opElse, opLocalGet, 0}, pick,
				[]byte{opCall, 0, opEnd, opDrop}), f64,
		},
	} {
		t.Run(name, func(t *testing.T) {
			function := body(2, append(test.code, opDrop)...)
			module := assemble(
				section(wasmfile.SectionType, functionType("\x7c", ""), functionType("\x7c", "\x7d\x7d")),
				section(wasmfile.SectionImport, importFunction("host", "split", 1), []byte{1, 'a', 1, 'b', 3, f32, 0}),
				section(wasmfile.SectionFunction, []byte{0}),
				section(wasmfile.SectionTable, []byte{funcref, 0, 1}),
				section(wasmfile.SectionMemory, []byte{0, 1}),
				section(wasmfile.SectionGlobal, join([]byte{f64, 0, opF64Const}, make([]byte, 8), []byte{opEnd})),
				section(wasmfile.SectionCode, function),
			)
			if err := valid(t.Context(), mustInstrument(t, module)); err != nil {
				t.Error(err)
			}
			m, err := parse(module)
			if err != nil {
				t.Fatal(err)
			}
			selects := m.typesOfSelects(m.types[0], (&wasmfile.Reader{Src: function}).Vector())
			if got := slices.Collect(maps.Values(selects)); !slices.Equal(got, []byte{test.want}) {
				t.Errorf("got the types %x, want %x", got, test.want)
			}
		})
	}
}

func TestReplacedInstructionCostsAsMuchAsAnyOther(t *testing.T) {
	float := []byte{opLocalGet, 0, opF32ReinterpretI32}
	statement := join(float, float, []byte{opLocalGet, 0, opLocalGet, 0, opI32RemS, opSelect, opDrop}) // 9 instructions
	code := bytes.Repeat(statement, InstructionsPerUnit)
	g := mustStart(t, mustInstrument(t, function("\x7f", "", 0, code...)), 1e9, 1000)
	if _, err := g.call(t.Context(), "f", 7); err != nil || g.fuel() != 1+9 {
		t.Errorf("it costs %d units: %v", g.fuel(), err)
	}
}
