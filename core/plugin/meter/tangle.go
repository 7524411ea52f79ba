package meter

import (
	"bytes"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// tangle is the body of a function as the Go compiler writes it, which knows no loops. Code that is jumped to, or
// gone on from after a call, is a part of the body. Around all parts stands one loop, which goes to the part whose number
// is in local 0:
//
//	loop  block … block                     ;; a block for each part
//	  local.get 0  br_table …  end          ;; the first block ends here
//	  part 0  end  part 1  end  …  part n   ;; and so does the one before each part
//	end
//
// Who jumps, also forward, says `i32.const NUMBER  local.set 0  br` to the loop. Who calls the function gives 0, or the number
// at which a goroutine goes on. That one the function itself has stored before it called another: in the lowest 16 bits of an
// address, above which stands the number of the function.
type tangle struct {
	head    []byte   // of the body, up to where the first block begins to choose
	address int64    // of the function
	around  int      // labels around the parts: the function's own, blocks, the loop
	numbers []uint32 // the part for each number; the last one for all others too
	parts   []part
	tail    []byte // of the body, from the end of the loop

	stores  bool  // addresses of its own
	returns []int // the numbers in those at which a goroutine may go on
}

// part is a stretch of a body that control enters at its beginning.
type part struct {
	stretches []stretch
	calls     bool
	deferred  bool // it may do nothing but call what was deferred, with which a goroutine goes on that has recovered
	runsOn    bool // into the next part
	back      bool // a part jumps back to this one
	loop      int  // the last part that does, without a call on the way; -1: none
}

// stretch is code that is copied as it is, and the branch out of the part behind it.
type stretch struct {
	code   []byte
	branch byte   // opBr or opBrIf; 0: none, the part is over
	nested uint32 // blocks of the part's own around the branch
	jumps  bool   // to another part
	number uint32 // which one, in numbers
	label  int    // else: which of those around the parts, counted from outside
}

// instruction is one as far as branches need it.
type instruction struct {
	op  byte
	arg uint32 // the first number behind it, where that is an index, a constant or a label; of a table the largest label
}

func readInstruction(r *wasmfile.Reader) (i instruction, known bool) {
	i.op = r.Byte()
	switch i.op {
	case opBr, opBrIf, opCall, opLocalGet, opLocalSet, opLocalTee, opGlobalGet, opGlobalSet, opRefFunc:
		i.arg = r.U32()
	case opI32Const:
		i.arg = uint32(r.I32())
	case opBrTable:
		for n := uint64(r.U32()) + 1; n > 0 && !r.Short; n-- {
			i.arg = max(i.arg, r.U32())
		}
	case opBulk:
		for n := bulkImmediates(r.U32()); n > 0; n-- {
			r.U32()
		}
	default:
		return i, skipImmediates(r, i.op) == nil && !r.Short
	}
	return i, !r.Short
}

// readTangle takes a body apart. It reports false if the body is anything else: if local 0 has another use, or
// another way leads to the loop or to a part. What it does not know is for the rewriter to refuse.
func readTangle(body []byte, index int) (t tangle, ok bool) {
	t.address = firstAddress + int64(index)
	r := &wasmfile.Reader{Src: body}
	r.Locals()
	blocks := t.readHead(r)
	for range blocks {
		if !t.readPart(r, blocks) {
			return t, false
		}
	}
	if blocks == 0 {
		return t, false
	}
	t.tail = body[r.At-1:]
	for r.More() {
		if i, known := readInstruction(r); !known || i.readsNumber() {
			return t, false
		}
	}
	t.findLoops()
	return t, true
}

func (i instruction) readsNumber() bool {
	return i.arg == 0 && (i.op == opLocalGet || i.op == opLocalTee)
}

// readHead reads up to the end of the first block and returns how many blocks there are; 0: it is no tangle.
func (t *tangle) readHead(r *wasmfile.Reader) (blocks int) {
	for looped := false; ; {
		i, known := readInstruction(r)
		switch {
		case !known, i.op == opIf, i.op == opEnd, i.op == opLoop && looped:
			return 0
		case i.op != opBlock && i.op != opLoop:
			if !looped {
				continue // before it the stack is made ready
			}
			t.head = r.Src[:r.At-2]
			if !i.readsNumber() || i.op != opLocalGet || !t.readNumbers(r, blocks) {
				return 0
			}
			t.around++ // the function's own
			return blocks
		case r.Src[r.At-1] != blockEmpty:
			return 0
		case looped:
			blocks++
		default:
			t.around++
			looped = i.op == opLoop
		}
	}
}

func (t *tangle) readNumbers(r *wasmfile.Reader, blocks int) bool {
	if r.Byte() != opBrTable {
		return false
	}
	for n := uint64(r.U32()) + 1; n > 0 && !r.Short; n-- {
		to := r.U32()
		if uint64(to) >= uint64(blocks) {
			return false
		}
		t.numbers = append(t.numbers, to)
	}
	return r.Byte() == opEnd && !r.Short
}

// firstAddress is the number in addresses of the first function that is the module's own.
const firstAddress = 1 << 12

// pushAddress is how a call begins: with room for the address on Go's own stack.
var pushAddress = []byte{opLocalGet, 1, opI32Const, 8, opI32Sub}

// entries says which parts must be reached by the table: by callers, or by those that jump back. A function that stores no
// address is not known to be Go's, and may be entered anywhere.
func (t *tangle) entries() []bool {
	entered := make([]bool, len(t.parts))
	for i, p := range t.parts {
		entered[i] = !t.stores || p.deferred || p.back
	}
	for _, number := range append(t.returns, 0) {
		entered[t.numbers[min(number, len(t.numbers)-1)]] = true
	}
	return entered
}

// readPart reads the next part and the end of its block, or of the loop.
func (t *tangle) readPart(r *wasmfile.Reader, blocks int) bool {
	p := part{runsOn: true, loop: -1, deferred: bytes.HasPrefix(bytes.TrimLeft(r.Src[r.At:], string(rune(opNop))), pushAddress)}
	loop := uint32(blocks - 1 - len(t.parts)) // the loop's label, seen from the part
	var last, before instruction              // before this one
	var lastAt, beforeAt int
	for nested, from := uint32(0), r.At; ; {
		at := r.At
		i, known := readInstruction(r)
		switch {
		case !known, i.readsNumber(), i.op == opBrTable:
			return false
		case i.op == opBlock, i.op == opLoop, i.op == opIf:
			nested++
		case i.op == opEnd && nested == 0:
			p.stretches = append(p.stretches, stretch{code: r.Src[from:at]})
			t.parts = append(t.parts, p)
			return true
		case i.op == opEnd:
			nested--
		case i.op == opI64Const:
			if to := (&wasmfile.Reader{Src: r.Src, At: at + 1}).I64(); to>>16 == t.address {
				t.stores = true
				if nested == 0 {
					t.returns = append(t.returns, int(to&0xffff))
				}
			}
		case (i.op == opCall || i.op == opCallIndirect) && nested == 0:
			p.calls = true
		case (i.op == opBr || i.op == opBrIf) && i.arg >= nested:
			out := stretch{branch: i.op, nested: nested, code: r.Src[from:at]}
			switch label := i.arg - nested; {
			case label > loop && label-loop < uint32(t.around):
				out.label = t.around - 1 - int(label-loop)
			case label == loop && i.op == opBr && last == instruction{opLocalSet, 0} && before.op == opI32Const:
				out.code, out.jumps = r.Src[from:beforeAt], true
				out.number = min(before.arg, uint32(len(t.numbers)-1))
			default:
				return false
			}
			p.stretches = append(p.stretches, out)
			from = r.At
		}
		if nested == 0 {
			p.runsOn = i.op != opBr && i.op != opReturn && i.op != opUnreachable
		}
		before, beforeAt, last, lastAt = last, lastAt, i, at
	}
}

// findLoops finds where parts jump back, without a call on the way.
func (t *tangle) findLoops() {
	for i := range t.parts {
		for j := range t.parts[i].stretches {
			if s := &t.parts[i].stretches[j]; s.jumps && int(t.numbers[s.number]) <= i {
				head := &t.parts[t.numbers[s.number]]
				head.loop, head.back = i, true
			}
		}
	}
	calls := len(t.parts) - 1 // the next part that does; the last one leaves the loop around all of them where it ends
	for i := len(t.parts) - 1; i >= 0; i-- {
		if t.parts[i].calls {
			calls = i
		}
		if t.parts[i].loop >= calls {
			t.parts[i].loop = -1
		}
	}
}
