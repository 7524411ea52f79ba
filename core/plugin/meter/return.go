package meter

import "github.com/rowelhq/rowel/core/plugin/internal/wasmfile"

// unending finds functions that never return 0.
//
// Those of the Go compiler return 0 when they are done, and 1 to have the stack of WebAssembly unwound, after which a goroutine
// goes on somewhere else. Whoever calls one leaves at once if it gave 1. Some give nothing else: what panics, and what
// makes the stack larger. Code that looks at every pointer before it uses it is full of such calls, and as long as it might
// go on behind them, wazero's compiler keeps all variables in memory.
type unending struct {
	imports int
	bodies  [][]byte        // of the module's own functions
	known   map[uint32]bool // by index; false also while it is being found out
	depth   int
}

// mostTails bounds how many functions are followed of which each returns what the next one gave it.
const mostTails = 10

// function may miss some.
func (u *unending) function(index uint32) bool {
	own := int64(index) - int64(u.imports)
	if own < 0 || own >= int64(len(u.bodies)) {
		return false
	}
	never, found := u.known[index]
	if !found && u.depth < mostTails {
		u.known[index] = false
		u.depth++
		never = u.body(u.bodies[own])
		u.depth--
		u.known[index] = never
	}
	return never
}

// body reports whether all that a function returns is 1, or what another one gave it that never returns 0.
func (u *unending) body(body []byte) bool {
	r := &wasmfile.Reader{Src: body}
	r.Locals()
	var last instruction
	for open := uint32(0); ; {
		i, known := readInstruction(r)
		switch {
		case !known, (i.op == opBr || i.op == opBrIf || i.op == opBrTable) && i.arg == open:
			return false
		case i.op == opBlock, i.op == opLoop, i.op == opIf:
			open++
		case i.op == opReturn, i.op == opEnd && open == 0:
			if last != (instruction{opI32Const, 1}) && !(last.op == opCall && u.function(last.arg)) {
				return false
			}
			if i.op == opEnd {
				return true
			}
		case i.op == opEnd:
			open--
		}
		last = i
	}
}

// cut has code leave for good where it leaves if what a function gave it is not 0, and it never is.
func (u *unending) cut(body []byte) []byte {
	r := &wasmfile.Reader{Src: body}
	r.Locals()
	var out []byte
	from, above := 0, -1 // above: how much lies on the stack above what the function gave; -1: that is not known
	for r.More() {
		at := r.At
		i, known := readInstruction(r)
		switch {
		case !known:
			return body // for the rewriter to refuse
		case i.op == opCall && u.function(i.arg):
			above = 0
		case i.op == opGlobalGet && above == 0: // Go's own stack may have moved
			above = 1
		case i.op == opLocalSet && above == 1:
			above = 0
		case i.op == opBrIf && above == 0:
			out = appendU32(append(append(out, body[from:at]...), opDrop, opBr), i.arg)
			from, above = r.At, -1
		default:
			above = -1
		}
	}
	if out == nil {
		return body
	}
	return append(out, body[from:]...)
}
