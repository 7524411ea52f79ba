package interp

import (
	"fmt"
	"strconv"
	"strings"
)

type token struct {
	space   string // the white space and comments before it
	text    string
	literal bool // a string
}

// tokenize splits source into tokens, and ends with an empty one. It leaves syntax errors to the parser.
func tokenize(source string) (tokens []token) {
	for {
		n := spaceLength(source)
		next := token{space: source[:n]}
		if source = source[n:]; source == "" {
			return append(tokens, next)
		}
		n, next.literal = tokenLength(source)
		next.text, source = source[:n], source[n:]
		tokens = append(tokens, next)
	}
}

// StringLiterals returns the string literals of a script, without their quotes.
func StringLiterals(source string) (literals []string) {
	for _, t := range tokenize(source) {
		if t.literal {
			literals = append(literals, strings.Trim(t.text, `"'`))
		}
	}
	return literals
}

func spaceLength(s string) (n int) {
	for n < len(s) {
		switch {
		case inClass(s[n], 's'):
			n++
		case !strings.HasPrefix(s[n:], "--"):
			return n
		case longBracketLength(s[n+2:]) > 0:
			n += 2 + longBracketLength(s[n+2:])
		default:
			for n < len(s) && s[n] != '\n' && s[n] != '\r' {
				n++
			}
		}
	}
	return n
}

// longBracketLength returns the length of a leading [==[ ... ]==], or 0.
func longBracketLength(s string) int {
	if !strings.HasPrefix(s, "[") {
		return 0
	}
	body := strings.TrimLeft(s[1:], "=")
	if !strings.HasPrefix(body, "[") {
		return 0
	}
	_, rest, _ := strings.Cut(body, "]"+s[1:len(s)-len(body)]+"]")
	return len(s) - len(rest)
}

func tokenLength(s string) (n int, literal bool) {
	switch c := s[0]; {
	case c == '"' || c == '\'':
		for n = 1; n < len(s) && s[n] != c; n++ {
			if s[n] == '\\' {
				n++
			}
		}
		return min(n+1, len(s)), true
	case longBracketLength(s) > 0:
		return longBracketLength(s), true
	case isNumber(s):
		hex := strings.HasPrefix(s, "0x") || strings.HasPrefix(s, "0X")
		for n < len(s) && (isWord(s[n]) || s[n] == '.' || !hex && (s[n] == '-' || s[n] == '+') && s[n-1]|0x20 == 'e') {
			n++
		}
		return n, false
	case isWord(c):
		for n < len(s) && isWord(s[n]) {
			n++
		}
		return n, false
	}
	for _, operator := range [...]string{"...", "..", "==", "~=", "<=", ">=", "<<", ">>", "//", "::"} {
		if strings.HasPrefix(s, operator) {
			return len(operator), false
		}
	}
	return 1, false
}

func isWord(c byte) bool { return c == '_' || inClass(c, 'w') }

func isNumber(s string) bool {
	s = strings.TrimPrefix(s, ".")
	return s != "" && inClass(s[0], 'd')
}

// translateEscapes rewrites \x, \u and \z in a quoted string. Line breaks that \z skips move behind the string.
func translateEscapes(quoted string) string {
	var out, breaks []byte
	for {
		plain, rest, _ := strings.Cut(quoted, `\`)
		if rest == "" {
			return string(out) + quoted + string(breaks)
		}
		out = append(out, plain...)
		digits, after, _ := strings.Cut(strings.TrimPrefix(rest, "u{"), "}")
		if n, err := strconv.ParseUint(rest[1:min(3, len(rest))], 16, 8); rest[0] == 'x' && err == nil {
			out, quoted = fmt.Appendf(out, `\%03d`, n), rest[min(3, len(rest)):]
		} else if n, err := strconv.ParseUint(digits, 16, 21); rest[0] == 'u' && err == nil {
			for _, b := range []byte(string(rune(n))) {
				out = fmt.Appendf(out, `\%03d`, b)
			}
			quoted = after
		} else if rest[0] == 'z' {
			quoted = strings.TrimLeft(rest[1:], " \t\r\n")
			breaks = append(breaks, strings.Repeat("\n", strings.Count(rest[:len(rest)-len(quoted)], "\n"))...)
		} else {
			out, quoted = append(out, '\\', rest[0]), rest[1:]
		}
	}
}
