package plugin

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// StackTrace returns the guest's stack at the fault in err, innermost call first, or "" if there is none. It is the
// Go runtime's trace after a panic, and otherwise the guest's last output with up to 30 WebAssembly functions.
func StackTrace(err error) string {
	if traced, ok := errors.AsType[*tracedError](err); ok {
		return traced.trace
	}
	return ""
}

// tracedError carries a stack trace beside a one-line message.
type tracedError struct {
	error
	trace string
}

func (e *tracedError) Unwrap() error { return e.error }

// maxTraceOutput is the number of output lines kept before a WebAssembly stack trace.
const maxTraceOutput = 5

// traceOf builds the stack trace of a failed call from the guest's output and wazero's error.
func (p *Plugin) traceOf(err error) string {
	output := strings.TrimSpace(string(p.output.tail))
	start := max(strings.LastIndex(output, "panic: "), strings.LastIndex(output, "fatal error: "))
	lines := strings.Split(output[max(start, 0):], "\n")
	if start < 0 || !strings.Contains(output[start:], "\ngoroutine ") {
		lines = append(lines[max(0, len(lines)-maxTraceOutput):], p.frames(err)...)
	}
	for i, line := range lines {
		lines[i] = printable(shorten(strings.ReplaceAll(line, "\t", "    ")))
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

// frames names the guest's functions in wazero's error, where they look like ".$12(i32) i64".
func (p *Plugin) frames(err error) (lines []string) {
	imports := uint32(len(p.engine.module.ImportedFunctions()))
	for line := range strings.Lines(err.Error()) {
		var index uint32
		if _, err := fmt.Sscanf(strings.TrimSpace(line), ".$%d(", &index); err != nil {
			continue
		}
		if index-imports < p.symbols.defined { // the meter adds one import, and its helpers at the end
			lines = append(lines, "at "+p.symbols.name(index-1))
		}
	}
	return lines
}

// symbols are the function names of a module before metering.
type symbols struct {
	defined uint32 // the number of functions with a body
	names   []byte // the function subsection of the "name" section
}

// readSymbols ignores a malformed name section, as the WebAssembly specification requires.
func readSymbols(module []byte) (s symbols) {
	const (
		headerSize    = 8
		functionNames = 1 // the subsection's ID
	)
	for rest := readerOf(module[min(headerSize, len(module)):]); rest.More(); {
		id := rest.Byte()
		body := readerOf(rest.Vector())
		if id == wasmfile.SectionCode {
			s.defined = body.U32()
		}
		if id != wasmfile.SectionCustom || string(body.Vector()) != "name" {
			continue
		}
		for body.More() {
			kind := body.Byte()
			names := body.Vector()
			if kind == functionNames {
				s.names = bytes.Clone(names)
			}
		}
	}
	return s
}

func (s symbols) name(function uint32) string {
	r := readerOf(s.names)
	for left := r.U32(); left > 0 && !r.Short; left-- {
		index := r.U32()
		name := r.Vector()
		if index == function && len(name) > 0 {
			return string(name)
		}
	}
	return fmt.Sprintf("function %d", function)
}
