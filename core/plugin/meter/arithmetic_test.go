package meter

import (
	"math/rand/v2"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// A generated function loads its locals from memory, computes, and stores them again. wazero's faults show only when
// registers run out, or are wanted for the arguments of a call, so it has many locals and calls.
const (
	localsPerType = 24
	localCount    = localsPerType * len(valueTypes)
	localBytes    = 16 // in memory
)

// valueType has the instructions that the generator uses for one type.
type valueType struct {
	code        byte
	load, store []byte
	operators   [][]byte // of two operands; they neither trap nor make NaNs
}

var valueTypes = [...]valueType{
	{i32, []byte{0x28}, []byte{0x36}, [][]byte{{0x6a}, {0x6b}, {0x6c}, {0x73}, {0x77}}},
	{i64, []byte{0x29}, []byte{0x37}, [][]byte{{0x7c}, {0x7d}, {0x7e}, {0x85}, {0x89}}},
	{f32, []byte{0x2a}, []byte{0x38}, [][]byte{{0x98}}},
	{f64, []byte{0x2b}, []byte{0x39}, [][]byte{{0xa6}}},
	{v128, []byte{opSIMD, 0}, []byte{opSIMD, 11}, [][]byte{{opSIMD, 81}, {opSIMD, 110}}},
}

// The positions in valueTypes.
const (
	ofI32 = iota
	ofI64
	ofF32
	ofF64
)

// arithmetic writes the code of such a function.
type arithmetic struct {
	*rand.Rand
	out   []byte
	focus int   // the type of most statements
	used  []int // how many locals of each type
}

// arithmeticModule returns a module whose function "f" has so many random statements. Before it, each type has a
// function of three parameters, and each float one of withoutNaN.
func arithmeticModule(random *rand.Rand, statements int) []byte {
	a := &arithmetic{Rand: random, focus: random.IntN(len(valueTypes)), used: []int{2, 2, 2, 2, 2}}
	a.used[a.focus] = 4 + a.IntN(localsPerType-3)
	if a.focus <= ofI64 { // both share the same registers, of which arm64 has 31
		a.used[ofI64-a.focus] = localsPerType
	}
	a.emit(byte(len(valueTypes)))
	var locals []int
	var types, callees [][]byte
	for i, typ := range valueTypes {
		a.emit(localsPerType, typ.code)
		for n := range a.used[i] {
			locals = append(locals, i*localsPerType+n)
		}
		types = append(types, []byte{0x60, 3, typ.code, typ.code, typ.code, 1, typ.code})
		operands := []byte{opLocalGet, 0, opLocalGet, 1, opLocalGet, 2}
		callees = append(callees, body(0, join(operands, typ.operators[0], typ.operators[0])...))
	}
	for _, local := range locals {
		a.emit(opI32Const, 0)
		a.access(valueTypes[local/localsPerType].load, local)
		a.emit(opLocalSet, byte(local))
	}
	for range statements {
		a.statement()
	}
	for _, local := range locals {
		a.emit(opI32Const, 0, opLocalGet, byte(local))
		a.access(valueTypes[local/localsPerType].store, local)
	}
	types = append(types, []byte{0x60, 1, f32, 1, f32}, []byte{0x60, 1, f64, 1, f64}, functionType("", ""))
	callees = append(callees, withoutNaN(f32, 0x5b, 0xb2), withoutNaN(f64, 0x61, 0xb7))
	return assemble(
		section(wasmfile.SectionType, types...),
		section(wasmfile.SectionFunction, []byte{0}, []byte{1}, []byte{2}, []byte{3}, []byte{4}, []byte{5}, []byte{6}, []byte{7}),
		section(wasmfile.SectionMemory, []byte{0, 1}),
		section(wasmfile.SectionExport, export("f", 0, 7), export("memory", 2, 0)),
		section(wasmfile.SectionCode, append(callees, appendVector(nil, append(a.out, opEnd)))...),
	)
}

func (a *arithmetic) emit(code ...byte) { a.out = append(a.out, code...) }

// access writes a load or a store of a local's place in memory.
func (a *arithmetic) access(instruction []byte, local int) {
	a.out = appendU32(append(append(a.out, instruction...), 0), uint32(local*localBytes))
}

func (a *arithmetic) local(typ int) byte { return byte(typ*localsPerType + a.IntN(a.used[typ])) }

func (a *arithmetic) statement() {
	if a.IntN(60) == 0 {
		a.fill()
		return
	}
	typ := a.focus
	if a.IntN(8) == 0 {
		typ = a.IntN(len(valueTypes))
	}
	a.value(typ, 1+a.IntN(2))
	a.emit(opLocalSet, a.local(typ))
}

// fill writes a long fill behind the locals, mostly with zeros.
func (a *arithmetic) fill() {
	a.out = appendI64(append(a.out, opI32Const), int64(localCount*localBytes+a.IntN(4096)))
	a.emit(opI32Const, byte(a.IntN(3)/2))
	a.out = appendI64(append(a.out, opI32Const), a.Int64N(4096))
	a.emit(opBulk, bulkMemoryFill, 0)
}

// value writes an expression of a type.
func (a *arithmetic) value(typ, depth int) {
	if depth == 0 {
		a.emit(opLocalGet, a.local(typ))
		return
	}
	operand := func(typ int) { a.value(typ, a.IntN(depth)) }
	switch kind := a.IntN(12); {
	case kind < 3:
		operand(typ)
		operand(typ)
		a.condition(depth - 1)
		a.emit(opSelect)
	case kind < 6 && typ <= ofI64:
		operand(typ)
		a.divide(typ, depth)
	case kind < 6 && typ <= ofF64:
		a.float(typ, operand)
	case kind == 7 && typ <= ofI64 && a.IntN(4) == 0:
		from := ofF32 + a.IntN(2)
		operand(from)
		a.emit(opBulk, byte(4*typ+2*(from-ofF32)+a.IntN(2))) // a saturating conversion
	case kind >= 9 && (a.focus > ofI64 || a.IntN(8) == 0): // a call frees the registers of integers
		operand(typ)
		operand(typ)
		operand(typ)
		a.emit(opCall, byte(typ))
	case kind == 6 && a.IntN(3) == 0:
		a.condition(depth - 1)
		a.emit(opIf, valueTypes[typ].code)
		operand(typ)
		a.emit(opElse)
		operand(typ)
		a.emit(opEnd)
	default:
		operand(typ)
		operand(typ)
		operators := valueTypes[typ].operators
		a.emit(operators[a.IntN(len(operators))]...)
	}
}

// float writes any arithmetic or conversion. A NaN then becomes 0, because the bits of a computed one are not specified.
func (a *arithmetic) float(typ int, operand func(typ int)) {
	const unary, binary = 7, 6 // from abs to sqrt, and from add to max
	abs, convert := []byte{0x8b, 0x99}[typ-ofF32], []byte{0xb2, 0xb7}[typ-ofF32]
	switch kind := a.IntN(unary + binary + 5); {
	case kind < unary:
		operand(typ)
		a.emit(abs + byte(kind))
	case kind < unary+binary:
		operand(typ)
		operand(typ)
		a.emit(abs + byte(kind))
	default:
		kind -= unary + binary
		operand([]int{ofI32, ofI32, ofI64, ofI64, ofF32 + ofF64 - typ}[kind])
		a.emit(convert + byte(kind))
	}
	a.emit(opCall, byte(len(valueTypes)+typ-ofF32))
}

// withoutNaN is the body of a function that returns its parameter, or 0 for a NaN.
func withoutNaN(typ, equal, fromI32 byte) []byte {
	return body(0, opLocalGet, 0, opLocalGet, 0, equal, opIf, typ, opLocalGet, 0, opElse, opI32Const, 0, fromI32, opEnd)
}

// divide writes a divisor, which is seldom zero, and a remainder or an unsigned division.
func (a *arithmetic) divide(typ, depth int) {
	a.value(typ, a.IntN(depth))
	if a.IntN(30) > 0 {
		a.emit(opI32Const+byte(typ), 1, []byte{0x72, 0x84}[typ]) // or
	}
	a.emit([]byte{0x6e, 0x80}[typ] + byte(a.IntN(3)))
}

// condition writes an integer, or a comparison of integers or of floats.
func (a *arithmetic) condition(depth int) {
	typ := a.IntN(ofF64 + 2)
	if typ > ofF64 {
		a.value(ofI32, depth)
		return
	}
	a.value(typ, depth)
	a.value(typ, 0)
	a.emit([]byte{0x46, 0x51, 0x5b, 0x61}[typ] + byte(a.IntN(6)))
}
