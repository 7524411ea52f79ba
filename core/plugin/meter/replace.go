package meter

import "runtime"

// wazero 1.12.0 compiles three kinds of instruction wrongly when it must free a register, so the rewriter replaces them with
// sequences that give the same bits and the same traps. A replacement costs the fuel of the one instruction.
//
// The first release after 1.12.0 that has wazero's pull requests 2535 and 2508 needs neither of those two replacements,
// nor operand_types.go. It must also have 2591, which repairs memory.fill on amd64 without AVX2: 2538 broke that after
// 1.12.0. No fix is known for copysign. TestCompiledCodeEqualsInterpreted tells whether a release needs a replacement.
const (
	replacesSelects    = runtime.GOARCH == "amd64" // of floats and vectors: 2535
	replacesRemainders = runtime.GOARCH == "arm64" // 2508
	replacesCopysigns  = runtime.GOARCH == "amd64" // the result can be negative whatever the operands
)

// The locals that a function with replacements gets behind its own.
const (
	firstI32 = iota
	secondI32
	firstI64
	secondI64
)

// scratchLocals declares them, in two groups.
var scratchLocals = []byte{2, i32, 2, i64}

// remainder has the instructions that compute one kind of remainder.
type remainder struct {
	dividend, divisor                 uint32 // scratch locals
	constant, equal, divide, multiply byte
	subtract                          byte
	isSigned                          bool
}

// remainderOf describes an instruction, if it is a remainder.
func remainderOf(op byte) (r remainder, is bool) {
	switch op {
	case opI32RemS, opI32RemU:
		r = remainder{
			dividend: firstI32, divisor: secondI32,
			constant: opI32Const, equal: opI32Eq, multiply: opI32Mul, subtract: opI32Sub,
		}
	case opI64RemS, opI64RemU:
		r = remainder{
			dividend: firstI64, divisor: secondI64,
			constant: opI64Const, equal: opI64Eq, multiply: opI64Mul, subtract: opI64Sub,
		}
	default:
		return r, false
	}
	r.divide = op - 2 // div_s, div_u, rem_s and rem_u follow each other
	r.isSigned = op == opI32RemS || op == opI64RemS
	return r, true
}

// replace writes the replacement of an instruction that has just been read, and reports whether it has one.
func (w *rewriter) replace(op byte) (replaced bool) {
	before := len(w.out)
	if replacesSelects && op == opSelect {
		w.replaceSelect()
	}
	if replacesCopysigns && (op == opF32Copysign || op == opF64Copysign) {
		w.replaceCopysign(op)
	}
	if r, isRemainder := remainderOf(op); replacesRemainders && isRemainder {
		w.replaceRemainder(r)
	}
	if len(w.out) == before {
		return false
	}
	w.m.replacedBytes += len(w.out) - before - 1
	return true
}

// replaceSelect writes nothing for a select of integers.
func (w *rewriter) replaceSelect() {
	if w.selects == nil {
		w.selects = w.m.typesOfSelects(w.signature, w.r.Src)
	}
	switch w.selects[w.r.At] {
	case f32:
		w.selectAsIntegers(opI32ReinterpretF32, secondI32, opF32ReinterpretI32)
	case f64:
		w.selectAsIntegers(opI64ReinterpretF64, secondI64, opF64ReinterpretI64)
	case v128: // the condition becomes a mask of all bits or none
		w.out = append(w.out, opI32Eqz, opI32Const, 1, opI32Sub, opSIMD, simdI32x4Splat, opSIMD, simdBitselect)
	}
}

// selectAsIntegers chooses between the bits of two floats. It keeps those of the second in a scratch local.
func (w *rewriter) selectAsIntegers(toInteger byte, second uint32, toFloat byte) {
	const condition = firstI32
	w.scratch(opLocalSet, condition)
	w.out = append(w.out, toInteger)
	w.scratch(opLocalSet, second)
	w.out = append(w.out, toInteger)
	w.scratch(opLocalGet, second)
	w.scratch(opLocalGet, condition)
	w.out = append(w.out, opSelect, toFloat)
}

// replaceCopysign joins the second operand's highest bit and the first one's others.
func (w *rewriter) replaceCopysign(op byte) {
	if op == opF32Copysign {
		w.out = append(w.out, opI32ReinterpretF32, opI32Const, 31, opI32ShrU, opI32Const, 31, opI32Shl)
		w.scratch(opLocalSet, secondI32)
		w.out = append(w.out, opI32ReinterpretF32, opI32Const, 1, opI32Shl, opI32Const, 1, opI32ShrU)
		w.scratch(opLocalGet, secondI32)
		w.out = append(w.out, opI32Or, opF32ReinterpretI32)
		return
	}
	w.out = append(w.out, opI64ReinterpretF64, opI64Const, 63, opI64ShrU, opI64Const, 63, opI64Shl)
	w.scratch(opLocalSet, secondI64)
	w.out = append(w.out, opI64ReinterpretF64, opI64Const, 1, opI64Shl, opI64Const, 1, opI64ShrU)
	w.scratch(opLocalGet, secondI64)
	w.out = append(w.out, opI64Or, opF64ReinterpretI64)
}

// replaceRemainder writes x - x/y*y. The division traps for 0 as the remainder does.
func (w *rewriter) replaceRemainder(r remainder) {
	const minusOne = 0x7f // as a signed LEB128
	w.scratch(opLocalSet, r.divisor)
	if r.isSigned { // dividing the lowest number by -1 would trap, and 1 leaves the same remainder
		w.out = append(w.out, r.constant, 1)
		w.scratch(opLocalGet, r.divisor)
		w.scratch(opLocalGet, r.divisor)
		w.out = append(w.out, r.constant, minusOne, r.equal, opSelect)
		w.scratch(opLocalSet, r.divisor)
	}
	w.scratch(opLocalTee, r.dividend)
	w.scratch(opLocalGet, r.dividend)
	w.scratch(opLocalGet, r.divisor)
	w.out = append(w.out, r.divide)
	w.scratch(opLocalGet, r.divisor)
	w.out = append(w.out, r.multiply, r.subtract)
}

// scratch writes an instruction on a scratch local.
func (w *rewriter) scratch(op byte, local uint32) {
	w.out = appendU32(append(w.out, op), w.locals+local)
	w.usesScratch = true
}
