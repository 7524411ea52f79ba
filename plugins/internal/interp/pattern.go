package interp

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// matcher matches Lua 5.3 patterns. gopher-lua's own lacks %f, misreads sets such as [%w-_], and fails on long text.
type matcher struct {
	l             *lua.LState
	budget        *budget
	text, pattern string
	captures      []capture
}

type capture struct{ start, end int }

// Special values of capture.end.
const (
	unclosed = -1
	position = -2
)

// search returns the first match at or after from that does not end at skipEnd, or -1, -1.
func (m *matcher) search(from, skipEnd int) (start, end int) {
	pattern, anchored := strings.CutPrefix(m.pattern, "^")
	literal := pattern != "" && isWord(pattern[0]) && !strings.ContainsAny(pattern[1:min(2, len(pattern))], "*-?")
	for start = from; start <= len(m.text) && (start == from || !anchored); start++ {
		if literal && (start == len(m.text) || m.text[start] != pattern[0]) {
			continue
		}
		m.captures = m.captures[:0]
		if end = m.match(start, pattern); end >= 0 && end != skipEnd {
			return start, end
		}
	}
	return -1, -1
}

// match returns where a match of p that starts at i ends, or -1.
func (m *matcher) match(i int, p string) int {
	if m.budget.steps--; m.budget.steps < 0 {
		m.l.RaiseError("%v", m.budget.Err())
	}
	switch {
	case i < 0 || p == "" || p == "$" && i == len(m.text):
		return i
	case p == "$":
		return -1
	case strings.HasPrefix(p, "()"):
		return m.open(capture{i, position}, p[2:])
	case p[0] == '(':
		return m.open(capture{i, unclosed}, p[1:])
	case p[0] == ')':
		return m.close(i, p[1:])
	case strings.HasPrefix(p, "%b") && len(p) >= 4:
		return m.match(m.balanced(i, p[2], p[3]), p[4:])
	case strings.HasPrefix(p, "%f["):
		if set, rest := m.cutItem(p[2:]); !inItem(m.byteAt(i-1), set) && inItem(m.byteAt(i), set) {
			return m.match(i, rest)
		}
		return -1
	case p[0] == '%' && len(p) > 1 && inClass(p[1], 'd'):
		if earlier := m.capture(int(p[1]) - '1').String(); strings.HasPrefix(m.text[i:], earlier) {
			return m.match(i+len(earlier), p[2:])
		}
		return -1
	}
	return m.repeat(i, p)
}

// repeat matches a single-character item with its quantifier, and then the rest of p.
func (m *matcher) repeat(i int, p string) int {
	item, rest := m.cutItem(p)
	fits := func(at int) bool { return at < len(m.text) && inItem(m.text[at], item) }
	least, most := 1, 1
	switch rest[:min(1, len(rest))] {
	case "-":
		for ; ; i++ {
			if end := m.match(i, rest[1:]); end >= 0 || !fits(i) {
				return end
			}
		}
	case "?":
		least, rest = 0, rest[1:]
	case "*":
		least, most, rest = 0, len(m.text), rest[1:]
	case "+":
		most, rest = len(m.text), rest[1:]
	}
	n := 0
	for n < most && fits(i+n) {
		n++
	}
	for ; n >= least; n-- {
		if end := m.match(i+n, rest); end >= 0 {
			return end
		}
	}
	return -1
}

func (m *matcher) byteAt(i int) byte {
	if i < 0 || i >= len(m.text) {
		return 0
	}
	return m.text[i]
}

func (m *matcher) open(c capture, rest string) int {
	m.captures = append(m.captures, c)
	end := m.match(c.start, rest)
	if end < 0 {
		m.captures = m.captures[:len(m.captures)-1]
	}
	return end
}

func (m *matcher) close(i int, rest string) int {
	n := len(m.captures) - 1
	for n >= 0 && m.captures[n].end != unclosed {
		n--
	}
	if n < 0 {
		m.l.RaiseError("invalid pattern capture")
	}
	m.captures[n].end = i
	end := m.match(i, rest)
	if end < 0 {
		m.captures[n].end = unclosed
	}
	return end
}

func (m *matcher) balanced(i int, left, right byte) int {
	for depth := 0; i < len(m.text); i++ {
		switch c := m.text[i]; {
		case c == right && depth == 1:
			return i + 1
		case c == left:
			depth++
		case depth == 0:
			return -1
		case c == right:
			depth--
		}
	}
	return -1
}

func (m *matcher) capture(n int) lua.LValue {
	if n < 0 || n >= len(m.captures) || m.captures[n].end == unclosed {
		m.l.RaiseError("invalid or unfinished capture %%%d", n+1)
	}
	if c := m.captures[n]; c.end != position {
		return lua.LString(m.text[c.start:c.end])
	}
	return lua.LNumber(m.captures[n].start + 1)
}

// cutItem splits off the leading character, class or set.
func (m *matcher) cutItem(p string) (item, rest string) {
	last := 0
	switch p[0] {
	case '%':
		last = 1
	case '[':
		first := len(p) - len(strings.TrimPrefix(p[1:], "^"))
		for last = first; last < len(p) && (last == first || p[last] != ']'); last++ {
			if p[last] == '%' {
				last++
			}
		}
	}
	if last >= len(p) {
		m.l.RaiseError("malformed pattern %q", m.pattern)
	}
	return p[:last+1], p[last+1:]
}

func inItem(c byte, item string) bool {
	switch {
	case len(item) == 1:
		return item[0] == c || item[0] == '.'
	case item[0] == '%':
		return inClass(c, item[1])
	}
	set, negated := strings.CutPrefix(item[1:len(item)-1], "^")
	found := false
	for set != "" && !found {
		switch {
		case set[0] == '%' && len(set) > 1:
			found, set = inClass(c, set[1]), set[2:]
		case len(set) > 2 && set[1] == '-':
			found, set = set[0] <= c && c <= set[2], set[3:]
		default:
			found, set = set[0] == c, set[1:]
		}
	}
	return found != negated
}

func inClass(c, class byte) (in bool) {
	letter, digit := 'a' <= c|0x20 && c|0x20 <= 'z', '0' <= c && c <= '9'
	switch class | 0x20 {
	case 'a':
		in = letter
	case 'c':
		in = c < ' ' || c == 0x7f
	case 'd':
		in = digit
	case 'g':
		in = ' ' < c && c < 0x7f
	case 'l':
		in = letter && c >= 'a'
	case 'p':
		in = ' ' < c && c < 0x7f && !letter && !digit
	case 's':
		in = c == ' ' || '\t' <= c && c <= '\r'
	case 'u':
		in = letter && c < 'a'
	case 'w':
		in = letter || digit
	case 'x':
		in = digit || letter && c|0x20 <= 'f'
	case 'z':
		in = c == 0
	default:
		return c == class
	}
	return in == (class >= 'a')
}
