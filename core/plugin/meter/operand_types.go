package meter

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// A select does not name the type of its operands, so it takes a walk through the function to find it. The walk trusts
// the code to be valid. Otherwise its result means nothing.

// other stands for every type but f32, f64 and v128, and for that of a missing operand in unreachable code.
const other = 0

// operandStack follows the types of the values on a function's stack.
type operandStack struct {
	m      *module
	r      *wasmfile.Reader
	locals []localGroup
	types  []byte
	frames []frame // the open blocks, the function's own first
}

// localGroup gives the type of the locals below end that no earlier group has.
type localGroup struct {
	end uint64
	typ byte
}

// frame is an open block.
type frame struct {
	signature
	height int // of the stack below its parameters
}

// typesOfSelects returns the type of each select in a function's body, by the offset behind it.
func (m *module) typesOfSelects(own signature, body []byte) map[int]byte {
	s := operandStack{m: m, r: &wasmfile.Reader{Src: body}, frames: []frame{{signature: own}}}
	s.readLocals(own.params)
	selects := map[int]byte{}
	for s.r.More() && len(s.frames) > 0 {
		start := *s.r
		i, known := readInstruction(s.r)
		if !known {
			break
		}
		if i.op == opSelect {
			s.pop(1)
			selects[s.r.At] = cmp.Or(s.pop(1), s.pop(1))
			s.push(selects[s.r.At])
			continue
		}
		start.Byte()
		s.apply(i, &start)
	}
	return selects
}

func (s *operandStack) readLocals(params []byte) {
	end := uint64(0)
	for _, typ := range params {
		end++
		s.locals = append(s.locals, localGroup{end, typ})
	}
	for groups := s.r.U32(); groups > 0 && !s.r.Short; groups-- {
		end += uint64(s.r.U32())
		s.locals = append(s.locals, localGroup{end, s.r.Byte()})
	}
}

func (s *operandStack) typeOfLocal(index uint32) byte {
	at, _ := slices.BinarySearchFunc(s.locals, uint64(index)+1, func(g localGroup, end uint64) int {
		return cmp.Compare(g.end, end)
	})
	return itemOf(s.locals, uint32(at)).typ
}

// itemOf returns the zero value for an index that an invalid module has.
func itemOf[T any](list []T, index uint32) (item T) {
	if uint64(index) < uint64(len(list)) {
		return list[index]
	}
	return item
}

func (s *operandStack) push(types ...byte) { s.types = append(s.types, types...) }

// pop removes values of the innermost block, and returns the type of the lowest.
func (s *operandStack) pop(n int) (typ byte) {
	floor, height := s.frames[len(s.frames)-1].height, len(s.types)-n
	if n > 0 && height >= floor {
		typ = s.types[height]
	}
	s.types = s.types[:max(height, floor)]
	return typ
}

// apply follows an instruction other than select. immediates begins behind its opcode.
func (s *operandStack) apply(i instruction, immediates *wasmfile.Reader) {
	inner := s.frames[len(s.frames)-1]
	switch i.op {
	case opBlock, opLoop:
		s.open(immediates.I64())
	case opIf:
		s.pop(1)
		s.open(immediates.I64())
	case opElse:
		s.types = append(s.types[:inner.height], inner.params...)
	case opEnd:
		s.types = append(s.types[:inner.height], inner.results...)
		s.frames = s.frames[:len(s.frames)-1]
	case opUnreachable, opBr, opBrTable, opReturn:
		s.types = s.types[:inner.height]
	case opCall:
		s.call(s.m.signatureOf(i.arg))
	case opCallIndirect:
		s.pop(1)
		s.call(itemOf(s.m.types, immediates.U32()))
	case opBrIf, opDrop, opLocalSet, opGlobalSet:
		s.pop(1)
	case opLocalGet:
		s.push(s.typeOfLocal(i.arg))
	case opGlobalGet:
		s.push(itemOf(s.m.globalTypes, i.arg))
	case opNop, opLocalTee:
	case opBulk:
		s.applyBulk(immediates.U32())
	case opSIMD:
		s.applyEffect(effectOf(vectorEffects, byte(immediates.U32())))
	default:
		s.applyEffect(effectOf(scalarEffects, i.op))
	}
}

// open begins a block whose type is the number of a function type or, if negative, a value type or none.
func (s *operandStack) open(typ int64) {
	var block signature
	if typ >= 0 {
		block = itemOf(s.m.types, uint32(typ))
	} else if result := byte(typ & 0x7f); result != blockEmpty {
		block.results = []byte{result}
	}
	s.pop(len(block.params))
	s.frames = append(s.frames, frame{block, len(s.types)})
	s.push(block.params...)
}

func (s *operandStack) call(callee signature) {
	s.pop(len(callee.params))
	s.push(callee.results...)
}

func (s *operandStack) applyBulk(sub uint32) {
	switch {
	case sub < bulkMemoryInit: // a saturating conversion
		s.pop(1)
		s.push(other)
	case sub != bulkDataDrop && sub != bulkElemDrop:
		s.pop(3)
	}
}

func (s *operandStack) applyEffect(e effect) {
	s.pop(e.operands)
	if e.result != nothing {
		s.push(e.result)
	}
}

// effect is what the opcodes do to the stack that follow those of the previous effect, up to last.
type effect struct {
	last     byte
	operands int
	result   byte
}

// nothing is the result of a store.
const nothing = blockEmpty

func effectOf(effects []effect, op byte) effect {
	at, _ := slices.BinarySearchFunc(effects, op, func(e effect, op byte) int { return cmp.Compare(e.last, op) })
	return effects[at]
}

// scalarEffects begins with the loads.
var scalarEffects = []effect{
	{0x29, 1, other}, {0x2a, 1, f32}, {0x2b, 1, f64}, {0x35, 1, other}, {0x3e, 2, nothing}, // loads and stores
	{0x3f, 0, other}, {0x40, 1, other}, // memory.size, memory.grow
	{0x42, 0, other}, {0x43, 0, f32}, {0x44, 0, f64}, // constants
	{0x45, 1, other}, {0x4f, 2, other}, {0x50, 1, other}, {0x66, 2, other}, // comparisons
	{0x69, 1, other}, {0x78, 2, other}, {0x7b, 1, other}, {0x8a, 2, other}, // arithmetic of integers
	{0x91, 1, f32}, {0x98, 2, f32}, {0x9f, 1, f64}, {0xa6, 2, f64}, // of floats
	{0xb1, 1, other}, {0xb6, 1, f32}, {0xbb, 1, f64}, // conversions
	{0xbd, 1, other}, {0xbe, 1, f32}, {0xbf, 1, f64}, {0xc4, 1, other}, // reinterpretations and sign extensions
	{0xff, 0, other}, // references
}

// vectorEffects has the instructions behind opSIMD.
var vectorEffects = []effect{
	{0x0a, 1, v128},
	{0x0b, 2, nothing},
	{0x0c, 0, v128},
	{0x0e, 2, v128},
	{0x14, 1, v128}, // memory, shuffles, splats
	{0x16, 1, other},
	{0x17, 2, v128},
	{0x19, 1, other},
	{0x1a, 2, v128}, // lanes of i8x16 and i16x8
	{0x1b, 1, other},
	{0x1c, 2, v128},
	{0x1d, 1, other},
	{0x1e, 2, v128}, // of i32x4 and i64x2
	{0x1f, 1, f32},
	{0x20, 2, v128},
	{0x21, 1, f64},
	{0x4c, 2, v128}, // of floats, and comparisons
	{0x4d, 1, v128},
	{0x51, 2, v128},
	{0x52, 3, v128},
	{0x53, 1, other}, // bitwise
	{0x57, 2, v128},
	{0x5b, 2, nothing}, // loads and stores of one lane
	{0x62, 1, v128},
	{0x64, 1, other},
	{0x66, 2, v128},
	{0x6a, 1, v128},
	{0x73, 2, v128}, // mostly i8x16
	{0x75, 1, v128},
	{0x79, 2, v128},
	{0x7a, 1, v128},
	{0x7b, 2, v128},
	{0x81, 1, v128},
	{0x82, 2, v128},
	{0x84, 1, other},
	{0x86, 2, v128},
	{0x8a, 1, v128}, // mostly i16x8
	{0x93, 2, v128},
	{0x94, 1, v128},
	{0x9f, 2, v128},
	{0xa1, 1, v128},
	{0xa4, 1, other},
	{0xaa, 1, v128},
	{0xbf, 2, v128}, // i32x4
	{0xc1, 1, v128},
	{0xc4, 1, other},
	{0xca, 1, v128},
	{0xdf, 2, v128}, // i64x2
	{0xe3, 1, v128},
	{0xeb, 2, v128},
	{0xef, 1, v128},
	{0xf7, 2, v128},
	{0xff, 1, v128}, // floats and conversions
}
