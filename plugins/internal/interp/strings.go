package interp

import (
	"fmt"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func (s *State) matcher(l *lua.LState) *matcher {
	return &matcher{l: l, budget: &s.budget, text: l.CheckString(1), pattern: l.CheckString(2)}
}

// offset returns the third argument as a byte offset.
func (m *matcher) offset() int {
	from := m.l.OptInt(3, 1)
	if from < 0 {
		from += len(m.text) + 1
	}
	return max(from, 1) - 1
}

// results returns the captures, or the whole match if there are none, or nil if there is no match.
func (m *matcher) results(start, end int) (values []lua.LValue) {
	switch {
	case start < 0:
		return []lua.LValue{lua.LNil}
	case len(m.captures) == 0:
		return []lua.LValue{lua.LString(m.text[start:end])}
	}
	for n := range m.captures {
		values = append(values, m.capture(n))
	}
	return values
}

func (s *State) find(l *lua.LState) int {
	m := s.matcher(l)
	from, start, end := m.offset(), -1, -1
	if from > len(m.text) || !l.ToBool(4) && strings.ContainsAny(m.pattern, "^$*+?.([%-") {
		start, end = m.search(from, -1)
	} else if i := strings.Index(m.text[from:], m.pattern); i >= 0 {
		start, end = from+i, from+i+len(m.pattern)
	}
	if start < 0 {
		return Return(l, lua.LNil)
	}
	return Return(l, lua.LNumber(start+1), lua.LNumber(end)) + Return(l, m.results(start, end)[:len(m.captures)]...)
}

func (s *State) match(l *lua.LState) int {
	m := s.matcher(l)
	return Return(l, m.results(m.search(m.offset(), -1))...)
}

func (s *State) gmatch(l *lua.LState) int {
	m, last := s.matcher(l), -1
	if strings.HasPrefix(m.pattern, "^") { // no anchor here
		m.pattern = "%" + m.pattern
	}
	return Return(l, l.NewFunction(func(l *lua.LState) int {
		m.l = l
		start, end := m.search(max(last, 0), last)
		last = max(last, end)
		return Return(l, m.results(start, end)...)
	}))
}

func (s *State) gsub(l *lua.LState) int {
	m := s.matcher(l)
	limit := l.OptInt(4, len(m.text)+1)
	if strings.HasPrefix(m.pattern, "^") {
		limit = min(limit, 1)
	}
	var out strings.Builder
	count, last := 0, -1
	for ; count < limit; count++ {
		start, end := m.search(max(last, 0), last)
		if start < 0 {
			break
		}
		out.WriteString(m.text[max(last, 0):start])
		out.WriteString(replacement(l, m.text[start:end], m.results(start, end)))
		last = end
	}
	return Return(l, lua.LString(out.String()+m.text[max(last, 0):]), lua.LNumber(count))
}

func replacement(l *lua.LState, whole string, captures []lua.LValue) string {
	var value lua.LValue
	switch with := l.Get(3).(type) {
	case *lua.LTable:
		value = l.GetTable(with, captures[0])
	case *lua.LFunction:
		l.Push(with)
		l.Call(Return(l, captures...), 1)
		value = l.Get(-1)
		l.Pop(1)
	default:
		return expand(l.CheckString(3), func(c byte) string {
			switch {
			case !inClass(c, 'd'):
				return string([]byte{c})
			case c == '0':
				return whole
			case int(c-'1') >= len(captures):
				l.RaiseError("invalid capture index %%%c in replacement string", c)
			}
			return captures[c-'1'].String()
		})
	}
	if lua.LVIsFalse(value) {
		return whole
	}
	return textIfNumber(value).String()
}

// expand replaces each percent sign and the character after it.
func expand(template string, with func(byte) string) string {
	var out strings.Builder
	for {
		plain, rest, _ := strings.Cut(template, "%")
		if rest == "" {
			return out.String() + template
		}
		out.WriteString(plain + with(rest[0]))
		template = rest[1:]
	}
}

// Format is string.format for the arguments from position first on. It prints an argument of the wrong type as text
// instead of failing, so that a faulty log message does not reject a job.
func Format(l *lua.LState, first int) string {
	var out strings.Builder
	for format, arg := l.CheckString(first), first; ; {
		plain, rest, _ := strings.Cut(format, "%")
		verb := strings.TrimLeft(rest, "-+ #.0123456789")
		if verb == "" {
			return out.String() + format
		}
		out.WriteString(plain)
		flags := "%" + rest[:len(rest)-len(verb)]
		switch format = verb[1:]; {
		case rest[0] == '%':
			out.WriteByte('%')
		case arg >= l.GetTop() || !strings.Contains("cdiuoxXeEfgGqs", verb[:1]):
			out.WriteString(flags + verb[:1])
		default:
			arg++
			out.WriteString(formatValue(l, flags, verb[:1], l.Get(arg)))
		}
	}
}

func formatValue(l *lua.LState, flags, verb string, value lua.LValue) string {
	n, numeric := ToNumber(value)
	switch {
	case verb == "q":
		return strconv.Quote(value.String())
	case verb == "s":
		return fmt.Sprintf(flags+verb, l.ToStringMeta(textIfNumber(value)).String())
	case !numeric:
		return value.String()
	case verb == "c":
		return string([]byte{byte(toBits(n))})
	case verb == "d" || verb == "i":
		return fmt.Sprintf(flags+"d", int64(toBits(n)))
	case strings.Contains("uoxX", verb):
		return fmt.Sprintf(flags+strings.Replace(verb, "u", "d", 1), toBits(n))
	case !strings.Contains(flags, "."):
		flags += ".6"
	}
	return fmt.Sprintf(flags+verb, float64(n))
}
