package json

import (
	"errors"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// maxDepth bounds how deep arrays and objects nest: a guest's stack is bounded too.
const maxDepth = 100

// Parse reads one JSON document (RFC 8259).
func Parse(src []byte) (Value, error) {
	d := NewDecoder(src)
	v := d.Value()
	if err := d.End(); err != nil {
		return Value{}, err
	}
	return v, nil
}

// parser reads on until something fails; then it stands at the end and reads nothing.
type parser struct {
	src   string // strings without escapes and numbers share its memory
	at    int
	depth int // of the arrays and objects that are open
	err   error
}

func (p *parser) fail(what string) {
	if p.err == nil {
		p.err = errors.New("JSON: " + what + " at byte " + strconv.Itoa(p.at))
	}
	p.at = len(p.src)
}

// next skips white space and returns the byte that follows, 0 at the end.
func (p *parser) next() byte {
	for ; p.at < len(p.src); p.at++ {
		if b := p.src[p.at]; b > ' ' || b != ' ' && b != '\n' && b != '\t' && b != '\r' {
			return b
		}
	}
	return 0
}

// take reports whether the byte follows, and steps over it.
func (p *parser) take(b byte) bool {
	if p.next() != b {
		return false
	}
	p.at++
	return true
}

func (p *parser) value() Value {
	if p.depth > maxDepth {
		p.fail("nesting too deep")
		return Value{}
	}
	switch p.next() {
	case '{':
		return p.object()
	case '[':
		return p.array()
	case '"':
		return Value{kind: text, plain: p.text()}
	case 't':
		return p.word("true", boolean)
	case 'f':
		return p.word("false", boolean)
	case 'n':
		return p.word("null", absent)
	}
	return p.number()
}

func (p *parser) word(word string, k kind) Value {
	if len(p.src)-p.at < len(word) || p.src[p.at:p.at+len(word)] != word {
		p.fail("expected a value")
		return Value{}
	}
	p.at += len(word)
	if k == absent {
		return Value{}
	}
	return Value{kind: k, plain: word}
}

// open steps into the array or object that begins here, and reports whether it has an element.
func (p *parser) open(closing byte) bool {
	if p.at++; p.take(closing) {
		return false
	}
	p.depth++
	return true
}

// more reports whether another element follows, and otherwise steps out of the array or object.
func (p *parser) more(closing byte) bool {
	switch p.next() {
	case ',':
		p.at++
		return true
	case closing:
		p.at++
	default:
		p.fail("expected a comma")
	}
	p.depth--
	return false
}

// key reads a field's name and the colon.
func (p *parser) key() string {
	if p.next() != '"' {
		p.fail("expected a key")
		return ""
	}
	key := p.text()
	if !p.take(':') {
		p.fail("expected a colon")
	}
	return key
}

func (p *parser) array() Value {
	v := Value{kind: array}
	for more := p.open(']'); more; more = p.more(']') {
		v.items = append(v.items, p.value())
	}
	return v
}

func (p *parser) object() Value {
	v := Value{kind: object}
	for more := p.open('}'); more; more = p.more('}') {
		v.keys = append(v.keys, p.key())
		v.items = append(v.items, p.value())
	}
	return v
}

func (p *parser) number() Value {
	start := p.at
	if p.at < len(p.src) && p.src[p.at] == '-' {
		p.at++
	}
	if whole := p.digits(); whole == 0 || whole > 1 && p.src[p.at-whole] == '0' {
		p.fail("expected a value")
		return Value{}
	}
	if p.at < len(p.src) && p.src[p.at] == '.' {
		p.at++
		if p.digits() == 0 {
			p.fail("expected a digit")
		}
	}
	if p.at < len(p.src) && p.src[p.at]|0x20 == 'e' {
		p.at++
		if p.at < len(p.src) && (p.src[p.at] == '+' || p.src[p.at] == '-') {
			p.at++
		}
		if p.digits() == 0 {
			p.fail("expected a digit")
		}
	}
	return Value{kind: number, plain: p.src[start:p.at]}
}

func (p *parser) digits() (n int) {
	for p.at < len(p.src) && p.src[p.at] >= '0' && p.src[p.at] <= '9' {
		p.at++
		n++
	}
	return n
}

// text reads a string, which begins here. What is not UTF-8 becomes U+FFFD, as in
// encoding/json.
func (p *parser) text() string {
	start := p.at + 1
	if p.at = plainEnd(p.src, start); p.at < len(p.src) && p.src[p.at] == '"' {
		p.at++
		return p.src[start : p.at-1]
	}
	out := append(make([]byte, 0, textEnd(p.src, p.at)-start), p.src[start:p.at]...)
	for p.at < len(p.src) {
		switch b := p.src[p.at]; {
		case b == '"':
			p.at++
			return unsafe.String(unsafe.SliceData(out), len(out)) // nothing else refers to out
		case b == '\\':
			out = p.escape(out)
		case b < 0x20:
			p.fail("control character in a string")
		case b < utf8.RuneSelf:
			start, p.at = p.at, plainEnd(p.src, p.at)
			out = append(out, p.src[start:p.at]...)
		default:
			r, size := utf8.DecodeRuneInString(p.src[p.at:])
			out = utf8.AppendRune(out, r)
			p.at += size
		}
	}
	p.fail("unterminated string")
	return ""
}

// plainEnd returns the position of the first quote, backslash, control character or non-ASCII byte from at on.
func plainEnd(src string, at int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(src); at += 8 {
		s := src[at : at+8]
		w := uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
			uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
		// A byte borrows if it is below the subtrahend. That can also mark later bytes, but never an earlier one.
		if special := (w | (w - ones*' ') | (w ^ ones*'"' - ones) | (w ^ ones*'\\' - ones)) & highs; special != 0 {
			return at + bits.TrailingZeros64(special)/8
		}
	}
	for at < len(src) && src[at] >= ' ' && src[at] < utf8.RuneSelf && src[at] != '"' && src[at] != '\\' {
		at++
	}
	return at
}

// textEnd returns the position of the quote that ends the string around at, or the length of src.
func textEnd(src string, at int) int {
	for at < len(src) {
		switch src[at] {
		case '"':
			return at
		case '\\':
			at++
		}
		at = plainEnd(src, at+1)
	}
	return len(src)
}

func (p *parser) escape(out []byte) []byte {
	p.at++
	if p.at == len(p.src) {
		return out
	}
	b := p.src[p.at]
	p.at++
	switch b {
	case '"', '\\', '/':
		return append(out, b)
	case 'b':
		return append(out, '\b')
	case 'f':
		return append(out, '\f')
	case 'n':
		return append(out, '\n')
	case 'r':
		return append(out, '\r')
	case 't':
		return append(out, '\t')
	case 'u':
		return utf8.AppendRune(out, p.unicode())
	}
	p.fail("unknown escape")
	return out
}

// unicode reads four digits, and of a surrogate pair the other half.
func (p *parser) unicode() rune {
	r := p.hex()
	if !utf16.IsSurrogate(r) {
		return r
	}
	if p.at+6 <= len(p.src) && p.src[p.at] == '\\' && p.src[p.at+1] == 'u' {
		before := p.at
		p.at += 2
		if both := utf16.DecodeRune(r, p.hex()); both != utf8.RuneError {
			return both
		}
		if p.err == nil {
			p.at = before
		}
	}
	return utf8.RuneError
}

func (p *parser) hex() rune {
	if p.at+4 > len(p.src) {
		p.fail("expected four hex digits")
		return 0
	}
	n, err := strconv.ParseUint(p.src[p.at:p.at+4], 16, 16)
	if err != nil {
		p.fail("expected four hex digits")
		return 0
	}
	p.at += 4
	return rune(n)
}
