// Package wasmfile reads the binary format of WebAssembly.
package wasmfile

import (
	"errors"
	"math"
)

// The sections of a module by their numbers.
const (
	SectionCustom = iota
	SectionType
	SectionImport
	SectionFunction
	SectionTable
	SectionMemory
	SectionGlobal
	SectionExport
	SectionStart
	SectionElement
	SectionCode
	SectionData
	SectionDataCount
	Sections
)

// Header begins every module.
const Header = "\x00asm\x01\x00\x00\x00"

// ErrCutOff is the error of a Reader that is short of bytes.
var ErrCutOff = errors.New("the module is truncated or has an invalid number")

// Reader takes apart bytes. Once it is short of them it stays so and reads zeros: who
// reads looks at short where it matters.
type Reader struct {
	Src   []byte
	At    int
	Short bool
}

// More reports whether bytes are left.
func (r *Reader) More() bool { return !r.Short && r.At < len(r.Src) }

// Fail makes the reader short.
func (r *Reader) Fail() { r.Short, r.At = true, len(r.Src) }

// Err returns ErrCutOff once the reader is short.
func (r *Reader) Err() error {
	if r.Short {
		return ErrCutOff
	}
	return nil
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if r.At >= len(r.Src) {
		r.Fail()
		return 0
	}
	r.At++
	return r.Src[r.At-1]
}

// Take reads so many bytes.
func (r *Reader) Take(n uint32) []byte {
	if uint64(n) > uint64(len(r.Src)-r.At) {
		r.Fail()
		return nil
	}
	r.At += int(n)
	return r.Src[r.At-int(n) : r.At]
}

// U32 reads an unsigned LEB128 of at most five bytes.
func (r *Reader) U32() uint32 {
	n, _ := r.LEB(5)
	if n > math.MaxUint32 {
		r.Fail()
	}
	return uint32(n)
}

// I32 reads a signed LEB128 of at most five bytes.
func (r *Reader) I32() int32 { return int32(r.signed(5)) }

// I64 reads a signed LEB128 of at most ten bytes.
func (r *Reader) I64() int64 { return r.signed(10) }

func (r *Reader) signed(most int) int64 {
	n, bits := r.LEB(most)
	unused := max(64-bits, 0)
	return int64(n<<unused) >> unused
}

// LEB reads a LEB128 of at most so many bytes, signed or not, and returns its bits and their number.
func (r *Reader) LEB(most int) (n uint64, bits int) {
	for range most {
		b := r.Byte()
		n |= uint64(b&0x7f) << bits
		if bits += 7; b < 0x80 {
			return n, bits
		}
	}
	r.Fail()
	return 0, 0
}

// Vector reads a length and a body of so many bytes.
func (r *Reader) Vector() []byte { return r.Take(r.U32()) }

// Locals reads the declarations of a function's variables, and returns their number.
func (r *Reader) Locals() (count uint64) {
	for groups := r.U32(); groups > 0 && !r.Short; groups-- {
		count += uint64(r.U32())
		r.Byte()
	}
	return count
}

// Limits reads those of a table or memory, and returns the minimum.
func (r *Reader) Limits() uint32 {
	bounded, least := r.Byte()&1 != 0, r.U32()
	if bounded {
		r.U32()
	}
	return least
}

// Rest returns the unread bytes.
func (r *Reader) Rest() []byte { return r.Src[r.At:] }
