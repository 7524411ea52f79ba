package meter

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// region is the code that one head pays for.
type region struct {
	price        int // where its price is to be written; negative: nowhere yet
	refund       int // and once more; 0: nowhere
	instructions int64
}

// rewriter makes the new body of one function.
type rewriter struct {
	m   *module
	r   *wasmfile.Reader
	out []byte

	regions []region
	blocks  []block // that are open, the function's own first
	calls   []bool  // of each loop to come: whether anything is called in it

	signature   signature
	locals      uint32 // with the parameters; the scratch locals follow
	usesScratch bool
	selects     map[int]byte // see typesOfSelects; nil until the first
}

// rewriteCode returns the bodies of the module's functions.
func (m *module) rewriteCode() ([][]byte, error) {
	r, n := m.count(wasmfile.SectionCode)
	if int(n) != len(m.defined) {
		return nil, fmt.Errorf("the module has %d functions and code for %d", len(m.defined), n)
	}
	bodies := make([][]byte, n)
	for i := range bodies {
		if bodies[i] = r.Vector(); r.Short {
			return nil, wasmfile.ErrCutOff
		}
	}
	code, u := make([][]byte, 0, n), unending{imports: len(m.imports), bodies: bodies, known: map[uint32]bool{}}
	for i, body := range bodies {
		body = untangle(u.cut(body), i)
		w := rewriter{m: m, r: &wasmfile.Reader{Src: body}, out: make([]byte, 0, len(body)+len(body)/2+64)}
		w.signature = itemOf(m.types, m.defined[i])
		if err := w.function(); err != nil {
			return nil, fmt.Errorf("function %d: %w", uint64(len(m.imports))+uint64(i), err)
		}
		code = append(code, w.out)
	}
	return code, nil
}

func (w *rewriter) function() error {
	groups := w.r.U32()
	firstGroup := w.r.At
	w.locals = uint32(len(w.signature.params))
	for left := groups; left > 0 && !w.r.Short; left-- {
		w.locals += w.r.U32()
		// A type of more than this byte would have what follows read as other code than wazero runs.
		if typ := w.r.Byte(); !w.r.Short && (typ < v128 || typ > i32) && typ != funcref && typ != externref {
			return fmt.Errorf("it has locals of the unsupported type %#02x", typ)
		}
	}
	if w.r.Short {
		return wasmfile.ErrCutOff
	}
	firstInstruction := w.r.At
	w.out = append(w.out, w.r.Src[:firstInstruction]...)
	w.regions, w.blocks, w.calls = []region{{price: -1}}, []block{{}}, loopsThatCall(*w.r)
	loops, err := w.loopsFirst()
	if err != nil {
		return err
	}
	if !loops {
		w.charge(0)
	}
	for len(w.blocks) > 0 {
		if err := w.instruction(); err != nil {
			return err
		}
		if w.r.Short {
			return wasmfile.ErrCutOff
		}
	}
	if w.r.More() {
		return fmt.Errorf("trailing code after its end")
	}
	for _, region := range w.regions {
		price := 1 + region.instructions/InstructionsPerUnit
		putPaddedI64(w.out[region.price:], price)
		if region.refund > 0 {
			putPaddedI64(w.out[region.refund:], price)
		}
	}
	if w.usesScratch {
		declared, code := w.out[firstGroup:firstInstruction], w.out[firstInstruction:]
		w.out = slices.Concat(appendU32(nil, groups+2), declared, scratchLocals, code)
	}
	return nil
}

// loopsFirst reports whether whoever enters the function comes to the head of a loop
// before it can branch, call or end.
func (w *rewriter) loopsFirst() (bool, error) {
	for r := *w.r; r.More(); {
		switch op := r.Byte(); {
		case op == opLoop:
			return true, nil
		case op <= opCallIndirect && op != opNop && op != opBlock, op == opBulk, op == opRefFunc:
			return false, nil
		case op == opGlobalGet || op == opGlobalSet:
			r.U32()
		default:
			if err := skipImmediates(&r, op); err != nil {
				return false, err
			}
		}
	}
	return false, nil
}

// charge makes this place the head of a region, which must not have one.
func (w *rewriter) charge(pays int) {
	w.regions[pays].price = w.change(opI64Sub)
	w.out = w.m.ask(w.out)
}

// change adds a price to the counter, or takes it off, and returns where that is to be written.
func (w *rewriter) change(op byte) (price int) {
	fuel := w.m.fuel()
	w.out = append(appendU32(append(w.out, opGlobalGet), fuel), opI64Const)
	price = len(w.out)
	w.out = append(w.out, make([]byte, paddedI64)...)
	w.out = appendU32(append(w.out, op, opGlobalSet), fuel)
	return price
}

// instruction copies one, or writes what it becomes.
func (w *rewriter) instruction() error {
	inner := w.blocks[len(w.blocks)-1]
	current := inner.region
	w.regions[current].instructions++
	from := w.r.At
	op := w.r.Byte()
	if w.replace(op) {
		return nil
	}
	switch op {
	case opCall, opRefFunc:
		return w.mention(op)
	case opBr, opBrIf, opBrTable:
		w.branch(op)
		return nil
	case opLoop:
		w.r.LEB(5)
		w.loop(inner, w.r.Src[from:w.r.At])
		return nil
	case opBulk:
		return w.bulk(from)
	case opGlobalGet, opGlobalSet:
		if index := w.r.U32(); !w.r.Short {
			if err := w.m.global(index); err != nil {
				return err
			}
		}
	case opMemoryGrow:
		w.regions[current].instructions += growPrice
		fallthrough
	default:
		if err := skipImmediates(w.r, op); err != nil {
			return err
		}
	}
	if op == opEnd && inner.typ != 0 {
		w.blocks = w.blocks[:len(w.blocks)-1]
		w.endLoop(inner)
		return nil
	}
	if op == opEnd && inner.bare {
		w.out = append(w.out, opElse) // or wazero forgets which addresses it has checked
	}
	w.out = append(w.out, w.r.Src[from:w.r.At]...)
	switch op {
	case opBlock, opIf:
		w.blocks = append(w.blocks, block{region: current, label: inner.inside, inside: inner.inside, bare: op == opIf})
	case opElse:
		w.blocks[len(w.blocks)-1].bare = false
	case opEnd:
		w.blocks = w.blocks[:len(w.blocks)-1]
	}
	return nil
}

// mention writes an instruction that names a function.
func (w *rewriter) mention(op byte) error {
	index := w.r.U32()
	if w.r.Short {
		return wasmfile.ErrCutOff
	}
	index, err := w.m.function(index)
	if err != nil {
		return err
	}
	w.out = appendU32(append(w.out, op), index)
	return nil
}

// bulk writes the call of the helper that stands for an instruction on a size, and copies
// the others behind opBulk.
func (w *rewriter) bulk(from int) error {
	sub := w.r.U32()
	switch sub {
	case bulkMemoryInit, bulkTableInit, bulkTableCopy, bulkMemoryCopy:
		first, second := w.r.U32(), w.r.U32()
		instruction := appendU32(appendU32([]byte{opBulk, byte(sub)}, first), second)
		w.out = appendU32(append(w.out, opCall), w.m.helpers.bulk(instruction))
		return nil
	case bulkMemoryFill:
		instruction := appendU32([]byte{opBulk, byte(sub)}, w.r.U32())
		w.out = appendU32(append(w.out, opCall), w.m.helpers.bulk(instruction))
		return nil
	case bulkDataDrop, bulkElemDrop:
		w.r.U32()
	default:
		if sub > bulkTableCopy {
			return refuse(opBulk, sub)
		}
	}
	w.out = append(w.out, w.r.Src[from:w.r.At]...)
	return nil
}
