package json

import (
	"errors"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// maxDepth bounds how deep arrays and objects nest: a guest's stack is bounded too.
const maxDepth = 100

// Parse reads one JSON document (RFC 8259).
func Parse(src []byte) (Value, error) {
	p := parser{src: src}
	v := p.value(0)
	p.space()
	if p.err == nil && p.at < len(p.src) {
		p.fail("unexpected text after the value")
	}
	if p.err != nil {
		return Value{}, p.err
	}
	return v, nil
}

// parser reads on until something fails; then it stands at the end and reads nothing.
type parser struct {
	src []byte
	at  int
	err error
}

func (p *parser) fail(what string) {
	if p.err == nil {
		p.err = errors.New("JSON: " + what + " at byte " + strconv.Itoa(p.at))
	}
	p.at = len(p.src)
}

func (p *parser) space() {
	for p.at < len(p.src) && (p.src[p.at] == ' ' || p.src[p.at] == '\n' || p.src[p.at] == '\t' || p.src[p.at] == '\r') {
		p.at++
	}
}

// next skips white space and returns the byte that follows, 0 at the end.
func (p *parser) next() byte {
	p.space()
	if p.at == len(p.src) {
		return 0
	}
	return p.src[p.at]
}

// take reports whether the byte follows, and steps over it.
func (p *parser) take(b byte) bool {
	if p.next() != b || p.at == len(p.src) {
		return false
	}
	p.at++
	return true
}

func (p *parser) value(depth int) Value {
	if depth > maxDepth {
		p.fail("nesting too deep")
		return Value{}
	}
	switch b := p.next(); {
	case b == '{':
		return p.object(depth)
	case b == '[':
		return p.array(depth)
	case b == '"':
		return Value{kind: text, plain: p.text()}
	case b == 't':
		return p.word("true", boolean)
	case b == 'f':
		return p.word("false", boolean)
	case b == 'n':
		return p.word("null", absent)
	}
	return p.number()
}

func (p *parser) word(word string, k kind) Value {
	if len(p.src)-p.at < len(word) || string(p.src[p.at:p.at+len(word)]) != word {
		p.fail("expected a value")
		return Value{}
	}
	p.at += len(word)
	if k == absent {
		return Value{}
	}
	return Value{kind: k, plain: word}
}

func (p *parser) array(depth int) Value {
	v := Value{kind: array}
	p.take('[')
	if p.take(']') {
		return v
	}
	for p.err == nil {
		v.items = append(v.items, p.value(depth+1))
		if p.take(']') {
			return v
		}
		if !p.take(',') {
			p.fail("expected a comma")
		}
	}
	return v
}

func (p *parser) object(depth int) Value {
	v := Value{kind: object}
	p.take('{')
	if p.take('}') {
		return v
	}
	for p.err == nil {
		if p.next() != '"' {
			p.fail("expected a key")
			return v
		}
		v.keys = append(v.keys, p.text())
		if !p.take(':') {
			p.fail("expected a colon")
		}
		v.items = append(v.items, p.value(depth+1))
		if p.take('}') {
			return v
		}
		if !p.take(',') {
			p.fail("expected a comma")
		}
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
	return Value{kind: number, plain: string(p.src[start:p.at])}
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
	p.at++
	var out []byte
	for p.at < len(p.src) {
		switch b := p.src[p.at]; {
		case b == '"':
			p.at++
			return string(out)
		case b == '\\':
			out = p.escape(out)
		case b < 0x20:
			p.fail("control character in a string")
		case b < utf8.RuneSelf:
			out = append(out, b)
			p.at++
		default:
			r, size := utf8.DecodeRune(p.src[p.at:])
			out = utf8.AppendRune(out, r)
			p.at += size
		}
	}
	p.fail("unterminated string")
	return ""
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
	n, err := strconv.ParseUint(string(p.src[p.at:p.at+4]), 16, 16)
	if err != nil {
		p.fail("expected four hex digits")
		return 0
	}
	p.at += 4
	return rune(n)
}
