package meter

import "github.com/rowelhq/rowel/core/plugin/internal/wasmfile"

// block is one that is open.
type block struct {
	region int
	typ    byte // of a loop that asks the host behind its end; else 0
	label  int  // how many labels were added around its own
	inside int  // and around what is in it
	bare   bool // it is an if without an else, so far
}

// loop opens a loop. Where it is the first thing that a function comes to, it pays for
// what is outside it too.
//
// Around a call, wazero's compiler keeps in memory what is needed behind it. So that this does not befall a loop in which
// nothing is called, it asks the host from behind its code, from where control comes back to its head:
//
//	block  loop  block
//	  fuel -= cost; if fuel < 0 { br 0 }
//	  …
//	  br 2  end
//	  fuel = tick(fuel) + cost
//	  br 0  end  end
func (w *rewriter) loop(outer block, opening []byte) {
	pays := outer.region
	if w.regions[pays].price >= 0 {
		pays = len(w.regions)
		w.regions = append(w.regions, region{price: -1})
	}
	calls := w.calls[0]
	w.calls = w.calls[1:]
	if calls || len(opening) != 2 || opening[1] < blockEmpty { // the number of a type: it may take values from the stack
		w.out = append(w.out, opening...)
		w.blocks = append(w.blocks, block{region: pays, label: outer.inside, inside: outer.inside})
		w.charge(pays)
		return
	}
	w.blocks = append(w.blocks, block{region: pays, typ: opening[1], label: outer.inside + 1, inside: outer.inside + 2})
	w.out = append(w.out, opBlock, opening[1], opLoop, opening[1], opBlock, blockEmpty)
	w.regions[pays].price = w.change(opI64Sub)
	w.out = appendU32(append(w.out, opGlobalGet), w.m.fuel())
	w.out = append(w.out, opI64Const, 0, opI64LtS, opBrIf, 0)
}

// endLoop ends a loop that asks the host behind its end.
func (w *rewriter) endLoop(b block) {
	w.out = w.m.tickNow(append(w.out, opBr, 2, opEnd))
	w.regions[b.region].refund = w.change(opI64Add) // it pays again at the head
	w.out = append(w.out, opBr, 0, opEnd, opEnd)
}

// branch writes a branch to the same blocks as before, past those that were added.
func (w *rewriter) branch(op byte) {
	w.out = append(w.out, op)
	labels := uint64(1)
	if op == opBrTable {
		n := w.r.U32()
		w.out = appendU32(w.out, n)
		labels += uint64(n)
	}
	for inner := len(w.blocks) - 1; labels > 0 && !w.r.Short; labels-- {
		label := w.r.U32()
		if uint64(label) <= uint64(inner) {
			label += uint32(w.blocks[inner].inside - w.blocks[inner-int(label)].label)
		}
		w.out = appendU32(w.out, label)
	}
}

// loopsThatCall says of each loop of a function, in their order, whether it leaves the function and comes back: by a call,
// or an instruction that becomes one.
func loopsThatCall(r wasmfile.Reader) (calls []bool) {
	for around := []int{-1}; r.More(); { // by open block: the innermost loop
		inner := around[len(around)-1]
		i, known := readInstruction(&r)
		switch i.op {
		case opLoop:
			around, calls = append(around, len(calls)), append(calls, false)
		case opBlock, opIf:
			around = append(around, inner)
		case opCall, opCallIndirect, opBulk, opMemoryGrow:
			if inner >= 0 {
				calls[inner] = true
			}
		case opEnd:
			around = around[:len(around)-1]
			if len(around) == 0 {
				return calls
			}
			if outer := around[len(around)-1]; outer >= 0 && outer != inner {
				calls[outer] = calls[outer] || calls[inner]
			}
		}
		if !known {
			return calls // the rewriter comes no further either
		}
	}
	return calls
}
