package meter

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// order is the one in which sections stand.
var order = []byte{
	wasmfile.SectionType, wasmfile.SectionImport, wasmfile.SectionFunction, wasmfile.SectionTable, wasmfile.SectionMemory, wasmfile.SectionGlobal,
	wasmfile.SectionExport, wasmfile.SectionStart, wasmfile.SectionElement, wasmfile.SectionDataCount, wasmfile.SectionCode, wasmfile.SectionData,
}

// module is one taken apart as far as the rewriter needs.
type module struct {
	body [wasmfile.Sections][]byte // as read
	has  [wasmfile.Sections]bool

	types       []signature
	imports     []uint32 // type of each imported function
	defined     []uint32 // type of each function of the module's own
	globalTypes []byte   // imported and own

	helpers       helpers
	replacedBytes int // that replacements have added to the code
}

// signature is a function type.
type signature struct{ params, results []byte }

func parse(src []byte) (*module, error) {
	if len(src) < len(wasmfile.Header) || string(src[:len(wasmfile.Header)]) != wasmfile.Header {
		return nil, fmt.Errorf("this is not a WebAssembly module of version 1")
	}
	m := &module{}
	last := -1
	for r := (wasmfile.Reader{Src: src, At: len(wasmfile.Header)}); r.More(); {
		id, body := r.Byte(), r.Vector()
		if r.Short {
			return nil, wasmfile.ErrCutOff
		}
		if id == wasmfile.SectionCustom {
			continue
		}
		at := slices.Index(order, id)
		if at < 0 {
			return nil, fmt.Errorf("the module has the unsupported section %d", id)
		}
		if at <= last {
			return nil, fmt.Errorf("the module's section %d is duplicated or out of order", id)
		}
		last = at
		m.body[id], m.has[id] = body, true
	}
	for _, read := range []func() error{m.readTypes, m.readImports, m.readFunctions, m.readGlobals} {
		if err := read(); err != nil {
			return nil, err
		}
	}
	m.helpers = helpers{m: m, indices: map[string]uint32{}}
	return m, nil
}

func (m *module) reader(section byte) *wasmfile.Reader { return &wasmfile.Reader{Src: m.body[section]} }

// count reads how many items a section has.
func (m *module) count(section byte) (r *wasmfile.Reader, items uint32) {
	r = m.reader(section)
	if m.has[section] {
		items = r.U32()
	}
	return r, items
}

func (m *module) readTypes() error {
	for r, n := m.count(wasmfile.SectionType); n > 0; n-- {
		if form := r.Byte(); form != 0x60 && !r.Short {
			return fmt.Errorf("the module declares a type of form %#x, but a plugin can have only function types", form)
		}
		m.types = append(m.types, signature{params: r.Vector(), results: r.Vector()})
		if r.Short {
			return wasmfile.ErrCutOff
		}
	}
	return nil
}

func (m *module) readImports() error {
	for r, n := m.count(wasmfile.SectionImport); n > 0; n-- {
		if from := string(r.Vector()); from == ImportModule {
			return fmt.Errorf("the module imports from %s, which is reserved for the host", ImportModule)
		}
		r.Vector() // name
		switch kind := r.Byte(); kind {
		case 0:
			m.imports = append(m.imports, r.U32())
		case 1:
			r.Byte()
			r.Limits()
		case 2:
			r.Limits()
		case 3:
			m.globalTypes = append(m.globalTypes, r.Byte())
			r.Byte() // whether it is mutable
		default:
			return fmt.Errorf("the module has an import of unknown kind %d", kind)
		}
		if r.Short {
			return wasmfile.ErrCutOff
		}
	}
	for _, index := range m.imports {
		if int(index) >= len(m.types) {
			return fmt.Errorf("the module imports a function of the undefined type %d", index)
		}
	}
	return nil
}

func (m *module) readFunctions() error {
	for r, n := m.count(wasmfile.SectionFunction); n > 0; n-- {
		m.defined = append(m.defined, r.U32())
		if r.Short {
			return wasmfile.ErrCutOff
		}
	}
	if len(m.imports)+len(m.defined) > maxFunctions {
		return fmt.Errorf("the module has more than %d functions", maxFunctions)
	}
	return nil
}

// readGlobals only takes their types; encode reads them again, and checks their initial values.
func (m *module) readGlobals() error {
	r, n := m.count(wasmfile.SectionGlobal)
	for ; n > 0 && !r.Short; n-- {
		m.globalTypes = append(m.globalTypes, r.Byte())
		r.Byte() // whether it is mutable
		for i := (instruction{}); i.op != opEnd && !r.Short; {
			i, _ = readInstruction(r)
		}
	}
	return r.Err()
}

// signatureOf returns the type of one of the original's functions.
func (m *module) signatureOf(function uint32) signature {
	if imports := uint32(len(m.imports)); function >= imports {
		return itemOf(m.types, itemOf(m.defined, function-imports))
	}
	return m.types[m.imports[function]]
}

// function returns the index that a function of the original has in what is made of it.
// An imported function is replaced by the helper that calls it.
func (m *module) function(index uint32) (uint32, error) {
	if uint64(index) >= uint64(len(m.imports)+len(m.defined)) {
		return 0, fmt.Errorf("the module refers to function %d but has only %d", index, len(m.imports)+len(m.defined))
	}
	if int(index) < len(m.imports) {
		return m.helpers.hostCall(index), nil
	}
	return index + 1, nil
}

// global refuses an index that is not the module's.
func (m *module) global(index uint32) error {
	if index >= m.fuel() {
		return fmt.Errorf("the module refers to global %d but has only %d", index, len(m.globalTypes))
	}
	return nil
}

// The indices of what is added.
func (m *module) tick() uint32     { return uint32(len(m.imports)) }
func (m *module) fuel() uint32     { return uint32(len(m.globalTypes)) }
func (m *module) tickType() uint32 { return uint32(len(m.types)) }
func (m *module) bulkType() uint32 { return uint32(len(m.types)) + 1 }
