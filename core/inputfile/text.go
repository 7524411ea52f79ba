package inputfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf8"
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

// TrimBOM removes a leading UTF-8 byte order mark.
func TrimBOM(src []byte) []byte { return bytes.TrimPrefix(src, []byte("\ufeff")) }

// CheckEncoding refuses UTF-16, with or without a byte order mark.
func CheckEncoding(src []byte) *TextError {
	marked := bytes.HasPrefix(src, []byte("\xff\xfe")) || bytes.HasPrefix(src, []byte("\xfe\xff"))
	if marked || len(src) >= 4 && (src[0]|src[2] == 0) != (src[1]|src[3] == 0) {
		return ErrorAt(src, 0, "the file is encoded as UTF-16: save it as UTF-8")
	}
	return nil
}

// CheckLines refuses UTF-16, and carriage returns that do not precede a line feed or the end:
// with those, a comment in the first line would hide the whole file.
func CheckLines(src []byte) *TextError {
	if problem := CheckEncoding(src); problem != nil {
		return problem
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

// CheckJSON checks the encoding, the nesting and the characters outside strings. It does not check the syntax.
func CheckJSON(src []byte) *TextError {
	problem, depth, quoted := CheckEncoding(src), 0, false
	for i := 0; i < len(src) && problem == nil; i++ {
		switch b := src[i]; {
		case b == '"':
			quoted = !quoted
		case quoted && b == '\\':
			i++
		case quoted:
		case b == '[', b == '{':
			if depth++; depth > MaxDepth {
				problem = TooDeep(src, i)
			}
		case b == ']', b == '}':
			depth--
		default:
			problem = CheckCharacter(src, i)
		}
	}
	return problem
}

// CheckJSONSyntax is CheckJSON with the syntax. It accepts a blank text, whose meaning is the caller's to decide.
func CheckJSONSyntax(src []byte) *TextError {
	if problem := CheckJSON(src); problem != nil || len(bytes.TrimSpace(src)) == 0 {
		return problem
	}
	syntax, found := errors.AsType[*json.SyntaxError](json.Unmarshal(src, new(json.RawMessage)))
	if !found {
		return nil
	}
	at := min(max(int(syntax.Offset)-1, 0), len(src)-1)
	before := bytes.TrimRight(src[:at], " \t\r\n")
	if (src[at] == '}' || src[at] == ']') && bytes.HasSuffix(before, []byte(",")) {
		return ErrorAt(src, len(before)-1, "trailing comma, which JSON does not allow: delete it")
	}
	return ErrorAt(src, at, "%v", syntax)
}

// ReadJSON reads a small file, removes its byte order mark and applies CheckJSON.
func ReadJSON(path string) ([]byte, error) {
	src, err := ReadSmall(path)
	if err != nil {
		return nil, err
	}
	src = TrimBOM(src)
	if problem := CheckJSON(src); problem != nil {
		return nil, fmt.Errorf("%s: %w", path, problem)
	}
	return src, nil
}
