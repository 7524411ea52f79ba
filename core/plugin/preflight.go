package plugin

import (
	"fmt"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// The limits on a module's declarations, far above what compilers produce. wazero allocates what a module declares
// before it checks that the contents exist, and keeps tables outside the guest's memory. So a module of twenty bytes
// could otherwise exhaust the controller's memory.
const (
	maxItems  = 200_000 // of one section: types, functions, exports and so on
	maxTable  = 1 << 20 // elements
	maxLocals = 50_000  // of one function
	maxValues = 1000    // parameters or results of one type
)

// preflight checks a module's declarations against those limits, and returns the module without its custom sections. It
// reads no more than it needs for that: wazero validates the module.
func preflight(module []byte) ([]byte, error) {
	if len(module) < len(wasmfile.Header) || string(module[:len(wasmfile.Header)]) != wasmfile.Header {
		return nil, fmt.Errorf("this is not a valid WebAssembly module: invalid header")
	}
	kept := append(make([]byte, 0, len(module)), wasmfile.Header...)
	rest := readerOf(module[len(wasmfile.Header):])
	for rest.More() {
		before := rest.Rest()
		id := rest.Byte()
		body := readerOf(rest.Vector())
		if rest.Short {
			return nil, fmt.Errorf("this is not a valid WebAssembly module: section %d is truncated", id)
		}
		if id == wasmfile.SectionCustom {
			continue
		}
		if err := body.section(id); err != nil {
			return nil, err
		}
		if body.Short {
			return nil, fmt.Errorf("this is not a valid WebAssembly module: section %d is malformed", id)
		}
		kept = append(kept, before[:len(before)-len(rest.Rest())]...)
	}
	return kept, nil
}

// reader parses a section. After running out of bytes it sets Short, and reads zeros.
type reader struct {
	wasmfile.Reader
	elements uint64 // so far, of all element segments
}

func readerOf(src []byte) reader { return reader{Reader: wasmfile.Reader{Src: src}} }

// section checks the body of one section.
func (r *reader) section(id byte) error {
	if id == wasmfile.SectionStart || id == wasmfile.SectionDataCount {
		return nil // one number
	}
	items := r.U32()
	if items > maxItems {
		return fmt.Errorf("section %d of the module declares %d items, the limit is %d", id, items, maxItems)
	}
	if int(items) > len(r.Rest()) {
		r.Short = true
	}
	readItem := r.itemReader(id)
	if readItem == nil {
		return nil
	}
	for n := uint32(0); n < items && !r.Short; n++ {
		if err := readItem(); err != nil {
			return err
		}
	}
	return nil
}

// itemReader returns the function that checks one item of a section, or nil if its items need no check.
func (r *reader) itemReader(section byte) func() error {
	switch section {
	case wasmfile.SectionType:
		return r.functionType
	case wasmfile.SectionImport:
		return r.importItem
	case wasmfile.SectionTable:
		return r.table
	case wasmfile.SectionExport:
		return r.export
	case wasmfile.SectionElement:
		return r.element
	case wasmfile.SectionCode:
		return r.code
	case wasmfile.SectionData:
		return r.data
	}
	return nil
}

func (r *reader) functionType() error {
	if form := r.Byte(); form != 0x60 && !r.Short {
		return fmt.Errorf("the module declares a type of form %#x, but a plugin can have only function types", form)
	}
	for range 2 {
		values := r.U32()
		if values > maxValues {
			return fmt.Errorf("the module declares a function with %d parameters or results, the limit is %d",
				values, maxValues)
		}
		r.Take(values)
	}
	return nil
}

func (r *reader) importItem() error {
	r.Vector() // module
	r.Vector() // name
	switch kind := r.Byte(); kind {
	case 0: // function
		r.U32()
	case 1: // table
		return r.table()
	case 2: // memory
		r.Limits()
	case 3: // global
		r.Take(2)
	default:
		return fmt.Errorf("the module has an import of unknown kind %d", kind)
	}
	return nil
}

func (r *reader) table() error {
	if form := r.Byte(); form != 0x70 && !r.Short {
		return fmt.Errorf("the module declares a table of type %#x, but a plugin can have only function tables", form)
	}
	if least := r.Limits(); least > maxTable {
		return fmt.Errorf("the module declares a table of %d elements, the limit is %d", least, maxTable)
	}
	return nil
}

func (r *reader) export() error {
	r.Vector()
	r.Byte()
	r.U32()
	return nil
}

// element reads the two forms that compilers write: functions for the default table, or for a numbered one.
func (r *reader) element() error {
	flags := r.U32()
	switch flags {
	case 0:
		r.expression()
	case 2:
		r.U32() // table
		r.expression()
		r.Byte() // kind
	default:
		return fmt.Errorf("the module has an element segment of form %d, but a plugin can use only forms 0 and 2", flags)
	}
	functions := r.U32()
	r.elements += uint64(functions)
	if r.elements > maxTable {
		return fmt.Errorf("the module's element segments have %d functions, the limit is %d", r.elements, maxTable)
	}
	for ; functions > 0 && !r.Short; functions-- {
		r.U32()
	}
	return nil
}

func (r *reader) code() error {
	body := readerOf(r.Vector())
	locals := body.Locals()
	if body.Short {
		r.Short = true
	}
	if locals > maxLocals {
		return fmt.Errorf("the module declares a function with %d locals, the limit is %d", locals, maxLocals)
	}
	return nil
}

func (r *reader) data() error {
	switch flags := r.U32(); flags {
	case 0:
		r.expression()
	case 1: // passive
	case 2:
		r.U32() // memory
		r.expression()
	default:
		return fmt.Errorf("the module has a data segment of unknown form %d", flags)
	}
	r.Vector()
	return nil
}

// expression skips a constant expression of one instruction.
func (r *reader) expression() {
	r.Byte() // i32.const or global.get
	r.I64()  // its number; the sign does not matter here
	r.Byte() // end
}
