package meter

import (
	"fmt"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// encode puts the module together again around the rewritten code.
func (m *module) encode(code [][]byte) ([]byte, error) {
	var err error
	if m.body[wasmfile.SectionExport], err = m.exports(); err != nil {
		return nil, err
	}
	if m.body[wasmfile.SectionStart], err = m.start(); err != nil {
		return nil, err
	}
	if m.body[wasmfile.SectionElement], err = m.elements(); err != nil {
		return nil, err
	}
	if err = m.checkData(); err != nil {
		return nil, err
	}
	if m.body[wasmfile.SectionGlobal], err = m.withFuel(); err != nil {
		return nil, err
	}
	// What was above may have asked for helpers: only now all of them are known.
	m.extend(wasmfile.SectionType, 2, []byte{0x60, 1, i64, 1, i64, 0x60, 3, i32, i32, i32, 0})
	tick := appendVector(appendVector(nil, []byte(ImportModule)), []byte(ImportTick))
	m.extend(wasmfile.SectionImport, 1, appendU32(append(tick, 0), m.tickType()))
	m.extend(wasmfile.SectionFunction, len(m.helpers.types), m.helpers.encodeTypes())
	m.body[wasmfile.SectionCode], m.has[wasmfile.SectionCode] = nil, len(code)+len(m.helpers.bodies) > 0
	body := appendU32(nil, uint32(len(code)+len(m.helpers.bodies)))
	for _, bodies := range [][][]byte{code, m.helpers.bodies} {
		for _, b := range bodies {
			body = appendVector(body, b)
		}
	}
	m.body[wasmfile.SectionCode] = body

	out := []byte(wasmfile.Header)
	for _, id := range order {
		if m.has[id] {
			out = appendVector(append(out, id), m.body[id])
		}
	}
	return out, nil
}

// extend adds items to a section whose items need no rewriting.
func (m *module) extend(section byte, items int, encoded []byte) {
	if items == 0 {
		return
	}
	r, n := m.count(section)
	body := appendU32(nil, n+uint32(items))
	m.body[section] = append(append(body, r.Src[r.At:]...), encoded...)
	m.has[section] = true
}

// withFuel adds the counter to the globals.
func (m *module) withFuel() ([]byte, error) {
	r, n := m.count(wasmfile.SectionGlobal)
	out := appendU32(nil, n+1)
	for ; n > 0; n-- {
		out = append(out, r.Take(2)...)
		var err error
		if out, err = m.constant(out, r); err != nil {
			return nil, err
		}
	}
	m.has[wasmfile.SectionGlobal] = true
	return append(out, i64, 1, opI64Const, 0, opEnd), r.Err()
}

func (m *module) exports() ([]byte, error) {
	r, n := m.count(wasmfile.SectionExport)
	out := appendU32(nil, n)
	for ; n > 0; n-- {
		out = appendVector(out, r.Vector())
		kind, index := r.Byte(), r.U32()
		var err error
		switch {
		case r.Short:
			return nil, wasmfile.ErrCutOff
		case kind == 0:
			index, err = m.function(index)
		case kind == 3:
			err = m.global(index)
		}
		if err != nil {
			return nil, err
		}
		out = appendU32(append(out, kind), index)
	}
	return out, r.Err()
}

func (m *module) start() ([]byte, error) {
	if !m.has[wasmfile.SectionStart] {
		return nil, nil
	}
	r := m.reader(wasmfile.SectionStart)
	index := r.U32()
	if r.Short {
		return nil, wasmfile.ErrCutOff
	}
	index, err := m.function(index)
	return appendU32(nil, index), err
}

// elements rewrites the segments that fill tables. Bits of the flags: 0 is passive or declared,
// 1 names a table (or, with bit 0, is declared), 2 has expressions in place of indices.
func (m *module) elements() ([]byte, error) {
	r, n := m.count(wasmfile.SectionElement)
	out := appendU32(nil, n)
	for ; n > 0; n-- {
		flags := r.U32()
		if flags > 7 {
			return nil, fmt.Errorf("the module has an element segment of unknown form %d", flags)
		}
		out = appendU32(out, flags)
		var err error
		if flags&1 == 0 {
			if flags&2 != 0 {
				out = appendU32(out, r.U32())
			}
			if out, err = m.constant(out, r); err != nil {
				return nil, err
			}
		}
		if flags&3 != 0 {
			out = append(out, r.Byte()) // the kind or type of the elements
		}
		if out, err = m.members(out, r, flags&4 != 0); err != nil {
			return nil, err
		}
	}
	return out, r.Err()
}

// members rewrites the elements of one segment.
func (m *module) members(out []byte, r *wasmfile.Reader, expressions bool) ([]byte, error) {
	n := r.U32()
	out = appendU32(out, n)
	for ; n > 0; n-- {
		var err error
		if expressions {
			out, err = m.constant(out, r)
		} else if index := r.U32(); !r.Short {
			index, err = m.function(index)
			out = appendU32(out, index)
		}
		if err != nil {
			return nil, err
		}
		if r.Short {
			return nil, wasmfile.ErrCutOff
		}
	}
	return out, nil
}

// checkData looks at the expressions that say where data goes; they need no rewriting.
func (m *module) checkData() error {
	for r, n := m.count(wasmfile.SectionData); n > 0; n-- {
		flags := r.U32()
		if flags > 2 {
			return fmt.Errorf("the module has a data segment of unknown form %d", flags)
		}
		if flags == 2 {
			r.U32() // memory
		}
		if flags != 1 {
			if _, err := m.constant(nil, r); err != nil {
				return err
			}
		}
		r.Vector()
		if r.Short {
			return wasmfile.ErrCutOff
		}
	}
	return nil
}

// constant copies a constant expression.
func (m *module) constant(out []byte, r *wasmfile.Reader) ([]byte, error) {
	for {
		from := r.At
		op := r.Byte()
		switch op {
		case opEnd:
			return append(out, op), r.Err()
		case opI32Const:
			r.LEB(5)
		case opI64Const:
			r.LEB(10)
		case opF32Const:
			r.Take(4)
		case opF64Const:
			r.Take(8)
		case opGlobalGet:
			if err := m.global(r.U32()); err != nil {
				return nil, err
			}
		case opRefNull:
			r.Byte()
		case opRefFunc:
			index, err := m.function(r.U32())
			if err != nil {
				return nil, err
			}
			out = appendU32(append(out, op), index)
			from = r.At
		case opSIMD:
			if r.U32() != simdConst {
				return nil, fmt.Errorf("the module has a vector instruction in a constant expression")
			}
			r.Take(16)
		default:
			if r.Short {
				return nil, wasmfile.ErrCutOff
			}
			return nil, fmt.Errorf("the module has the unsupported opcode %#02x in a constant expression", op)
		}
		out = append(out, r.Src[from:r.At]...)
		if r.Short {
			return nil, wasmfile.ErrCutOff
		}
	}
}
