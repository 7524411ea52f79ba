package inputfile

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"

	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxDepth bounds the nesting of HCL and JSON.
const MaxDepth = 64

// TextError is a problem at one position of a text.
type TextError struct {
	Line, Column int // from 1
	Text         string
}

// Error returns the position and the problem.
func (e *TextError) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

// ErrorAt returns the error for a byte offset.
func ErrorAt(src []byte, offset int, format string, args ...any) *TextError {
	before := src[:offset]
	return &TextError{
		Line:   1 + bytes.Count(before, []byte("\n")),
		Column: 1 + utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]),
		Text:   fmt.Sprintf(format, args...),
	}
}

// TooDeep returns the error for nesting beyond MaxDepth.
func TooDeep(src []byte, offset int) *TextError {
	return ErrorAt(src, offset, "nesting too deep: the limit is %d levels", MaxDepth)
}

// Text returns a reader of the text in a file. A byte order mark is dropped, and selects UTF-8 or UTF-16. All other bytes
// pass unchanged, also invalid UTF-8, so that each parser decides about those. Parsers take text, and never decode.
func Text(file io.Reader) io.Reader {
	return transform.NewReader(file, textunicode.BOMOverride(transform.Nop))
}

// Decode is Text for a file in memory.
func Decode(file []byte) []byte {
	text, _ := io.ReadAll(Text(bytes.NewReader(file))) // neither the reader nor the decoders fail
	return text
}

// CheckStart is for scripts and environments, which stay bytes. It refuses a first character that would hide the
// interpreter or change a name, as every byte order mark does.
func CheckStart(src []byte) *TextError {
	if r, size := utf8.DecodeRune(src); r == utf8.RuneError && size == 1 {
		return ErrorAt(src, 0, "invalid UTF-8: save the file as UTF-8 without BOM")
	}
	return CheckCharacter(src, 0)
}

// CheckLines refuses NUL bytes, and carriage returns that do not precede a line feed or the end:
// with those, a comment in the first line would hide the whole file.
func CheckLines(src []byte) *TextError {
	if at := bytes.IndexByte(src, 0); at >= 0 {
		return CheckCharacter(src, at)
	}
	for i := range len(src) - 1 {
		if src[i] == '\r' && src[i+1] != '\n' && src[i+1] != '\r' {
			return ErrorAt(src, i, "carriage return (CR) used as a line end: save the file with LF line ends")
		}
	}
	return nil
}

// CheckCharacter refuses the character at an offset if it is invisible or only resembles ASCII.
func CheckCharacter(src []byte, offset int) *TextError {
	switch r, _ := utf8.DecodeRune(src[offset:]); {
	case r == 0:
		return ErrorAt(src, offset, "NUL byte: save the file as UTF-8 text")
	case r < utf8.RuneSelf:
	case r == '\u00a0', r == '\u2007', r == '\u202f':
		return ErrorAt(src, offset, "no-break space (%U): replace it with a plain space", r)
	case unicode.IsSpace(r):
		return ErrorAt(src, offset, "non-ASCII space (%U): replace it with a plain space", r)
	case r == '\ufeff':
		return ErrorAt(src, offset, "byte order mark (%U): save the file as UTF-8 without BOM", r)
	case unicode.Is(unicode.Cf, r):
		return ErrorAt(src, offset, "invisible character (%U): delete it", r)
	case unicode.Is(unicode.Quotation_Mark, r):
		return ErrorAt(src, offset, "typographic quote (%U): replace it with a straight quote", r)
	}
	return nil
}

// CheckCharacters is CheckCharacter for a whole text.
func CheckCharacters(src []byte) *TextError {
	for i := range src {
		if problem := CheckCharacter(src, i); problem != nil {
			return problem
		}
	}
	return nil
}
