package meter

import (
	"fmt"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// Value types and the type of a block without any.
const (
	i32        = 0x7f
	i64        = 0x7e
	f32        = 0x7d
	f64        = 0x7c
	v128       = 0x7b // the last of the numbers, from i32 down
	funcref    = 0x70
	externref  = 0x6f
	blockEmpty = 0x40
)

// Opcodes that the rewriter reads or writes by name.
const (
	opUnreachable   = 0x00
	opNop           = 0x01
	opBlock         = 0x02
	opLoop          = 0x03
	opIf            = 0x04
	opElse          = 0x05
	opEnd           = 0x0b
	opBr            = 0x0c
	opBrIf          = 0x0d
	opBrTable       = 0x0e
	opReturn        = 0x0f
	opCall          = 0x10
	opCallIndirect  = 0x11
	opDrop          = 0x1a
	opSelect        = 0x1b
	opLocalGet      = 0x20
	opLocalSet      = 0x21
	opLocalTee      = 0x22
	opGlobalGet     = 0x23
	opGlobalSet     = 0x24
	opI32Load       = 0x28 // the first of the loads and stores
	opI64Store32    = 0x3e // the last
	opMemorySize    = 0x3f
	opMemoryGrow    = 0x40
	opI32Const      = 0x41
	opI64Const      = 0x42
	opF32Const      = 0x43
	opF64Const      = 0x44
	opI32Eqz        = 0x45 // the first of those without immediates
	opI32GtU        = 0x4b
	opI32LeU        = 0x4d
	opI64LtS        = 0x53
	opI64GtU        = 0x56
	opI32Add        = 0x6a
	opI32Sub        = 0x6b
	opI64Add        = 0x7c
	opI64Sub        = 0x7d
	opI64Shl        = 0x86
	opI64ShrU       = 0x88
	opI64ExtendI32U = 0xad
	opI64Extend32S  = 0xc4 // the last
	opRefNull       = 0xd0
	opRefFunc       = 0xd2
	opBulk          = 0xfc
	opSIMD          = 0xfd
)

// Opcodes of the instructions that are replaced, and of their replacements.
const (
	opI32Eq             = 0x46
	opI64Eq             = 0x51
	opI32Mul            = 0x6c
	opI32RemS           = 0x6f
	opI32RemU           = 0x70
	opI32Or             = 0x72
	opI32Shl            = 0x74
	opI32ShrU           = 0x76
	opI64Mul            = 0x7e
	opI64RemS           = 0x81
	opI64RemU           = 0x82
	opI64Or             = 0x84
	opF32Copysign       = 0x98
	opF64Copysign       = 0xa6
	opI32ReinterpretF32 = 0xbc
	opI64ReinterpretF64 = 0xbd
	opF32ReinterpretI32 = 0xbe
	opF64ReinterpretI64 = 0xbf

	simdI32x4Splat = 17 // behind opSIMD
	simdBitselect  = 82
)

// Those behind opBulk: saturating conversions come before.
const (
	bulkMemoryInit = 8
	bulkDataDrop   = 9
	bulkMemoryCopy = 10
	bulkMemoryFill = 11
	bulkTableInit  = 12
	bulkElemDrop   = 13
	bulkTableCopy  = 14
)

// Those behind opSIMD that have immediates or bound a range that has.
const (
	simdLastMemory   = 11
	simdConst        = 12
	simdShuffle      = 13
	simdFirstLane    = 21
	simdLastLane     = 34
	simdFirstOneLane = 84 // loads and stores of one lane
	simdLastOneLane  = 91
	simdLoad32Zero   = 92
	simdLoad64Zero   = 93
	simdLast         = 255
)

// strangers are opcodes that an author may have meant; others go by number alone.
var strangers = map[byte]string{
	0x06: "try", 0x07: "catch", 0x08: "throw", 0x09: "rethrow", 0x0a: "throw_ref", 0x12: "return_call", 0x13: "return_call_indirect",
	0x14: "call_ref", 0x15: "return_call_ref", 0x18: "delegate", 0x19: "catch_all", 0x1c: "select with a type", 0x1f: "try_table",
	0x25: "table.get", 0x26: "table.set", 0xd1: "ref.is_null", 0xfb: "a garbage collection instruction", 0xfe: "an atomic instruction",
}

func refuse(op byte, sub uint32) error {
	switch {
	case op == opBulk || op == opSIMD:
		return fmt.Errorf("the module has the unsupported opcode %#02x %d", op, sub)
	case strangers[op] != "":
		return fmt.Errorf("the module has the unsupported opcode %#02x (%s)", op, strangers[op])
	}
	return fmt.Errorf("the module has the unsupported opcode %#02x", op)
}

// skipImmediates reads over what stands behind an opcode that is copied as it is.
func skipImmediates(r *wasmfile.Reader, op byte) error {
	switch {
	case op == opUnreachable || op == opNop || op == opElse || op == opEnd || op == opReturn || op == opDrop || op == opSelect:
	case op == opBlock || op == opLoop || op == opIf:
		r.LEB(5) // a value type, or the number of a type
	case op == opBr || op == opBrIf || op >= opLocalGet && op <= opLocalTee:
		r.U32()
	case op == opBrTable:
		for n := uint64(r.U32()) + 1; n > 0 && !r.Short; n-- {
			r.U32()
		}
	case op == opCallIndirect:
		r.U32()
		r.U32()
	case op >= opI32Load && op <= opI64Store32:
		r.U32()
		r.U32()
	case op == opMemorySize || op == opMemoryGrow:
		r.Byte()
	case op == opI32Const:
		r.LEB(5)
	case op == opI64Const:
		r.LEB(10)
	case op == opF32Const:
		r.Take(4)
	case op == opF64Const:
		r.Take(8)
	case op >= opI32Eqz && op <= opI64Extend32S:
	case op == opRefNull:
		r.Byte()
	case op == opSIMD:
		return skipSIMD(r)
	default:
		return refuse(op, 0)
	}
	return nil
}

// bulkImmediates is how many numbers stand behind an instruction of opBulk.
func bulkImmediates(sub uint32) int {
	switch sub {
	case bulkMemoryInit, bulkTableInit, bulkTableCopy, bulkMemoryCopy:
		return 2
	case bulkMemoryFill, bulkDataDrop, bulkElemDrop:
		return 1
	}
	return 0
}

func skipSIMD(r *wasmfile.Reader) error {
	switch sub := r.U32(); {
	case sub > simdLast:
		return refuse(opSIMD, sub)
	case sub <= simdLastMemory || sub == simdLoad32Zero || sub == simdLoad64Zero:
		r.U32()
		r.U32()
	case sub == simdConst || sub == simdShuffle:
		r.Take(16)
	case sub >= simdFirstLane && sub <= simdLastLane:
		r.Byte()
	case sub >= simdFirstOneLane && sub <= simdLastOneLane:
		r.U32()
		r.U32()
		r.Byte()
	}
	return nil
}
