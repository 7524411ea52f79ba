package plugin

import (
	"fmt"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// The most that a module may declare. wazero makes room for what a module declares before
// it looks whether it is there, and for tables outside the guest's memory: a module of
// twenty bytes could otherwise take all of the controller's. Compilers stay far below.
const (
	maxItems  = 200_000 // of one section: types, functions, exports and so on
	maxTable  = 1 << 20 // elements
	maxLocals = 50_000  // of one function
	maxValues = 1000    // parameters or results of one type
)

// preflight walks a module far enough to know that what it declares is within bounds, and
// returns it without its custom sections, which say nothing that the host uses. Whether the
// module is valid is for wazero to say: what preflight cannot read, it may leave to it.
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

// reader takes apart a section. Once it is short of bytes it stays so and reads zeros.
type reader struct {
	wasmfile.Reader
	elements uint64 // so far, of all element segments
}

func readerOf(src []byte) reader { return reader{Reader: wasmfile.Reader{Src: src}} }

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
	item := map[byte]func() error{
		wasmfile.SectionType: r.functionType, wasmfile.SectionImport: r.importItem, wasmfile.SectionTable: r.table, wasmfile.SectionExport: r.export,
		wasmfile.SectionElement: r.element, wasmfile.SectionCode: r.code, wasmfile.SectionData: r.data,
	}[id]
	for n := uint32(0); item != nil && n < items && !r.Short; n++ {
		if err := item(); err != nil {
			return err
		}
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
			return fmt.Errorf("the module declares a function with %d parameters or results, the limit is %d", values, maxValues)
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
	case 1:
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

// element reads the two forms that compilers write: functions into a table, named or not.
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
	r.Short = r.Short || body.Short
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
