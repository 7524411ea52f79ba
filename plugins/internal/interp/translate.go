package interp

import (
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// precedence is that of Lua 5.3's binary operators, from "|" upwards. Weaker operators just end an expression.
var precedence = map[string]int{
	"|": 1, "~": 2, "&": 3, "<<": 4, ">>": 4, "..": 5, "+": 6, "-": 6, "*": 7, "/": 7, "//": 7, "%": 7, "^": 9,
}

const unaryPrecedence = 8

// maxJoined is how many operands of ".." one instruction joins, besides the rest. Memory is checked between instructions.
const maxJoined = 3

var operatorNames = map[string]string{"|": "__bor", "~": "__bxor", "&": "__band", "<<": "__shl", ">>": "__shr", "//": "__idiv"}

var keywords = strings.Fields("and break do else elseif end for function goto if in local or repeat return then until while")

// operators are the functions that translated code calls. They are string methods, which every environment can reach.
var operators = map[string]lua.LGFunction{
	"__bor":  bitwise(func(a, b uint64) uint64 { return a | b }),
	"__bxor": bitwise(func(a, b uint64) uint64 { return a ^ b }),
	"__band": bitwise(func(a, b uint64) uint64 { return a & b }),
	"__shl":  bitwise(func(a, b uint64) uint64 { return a<<b | a>>-b }), // a negative count reverses the direction
	"__shr":  bitwise(func(a, b uint64) uint64 { return a>>b | a<<-b }),
	"__idiv": func(l *lua.LState) int {
		return Return(l, lua.LNumber(math.Floor(float64(checkNumber(l, 1)/checkNumber(l, 2)))))
	},
	"__values": (*lua.LState).GetTop,
	"__text":   func(l *lua.LState) int { return Return(l, textIfNumber(l.Get(1))) },
}

func bitwise(op func(a, b uint64) uint64) lua.LGFunction {
	return func(l *lua.LState) int {
		return Return(l, lua.LNumber(int64(op(toBits(checkNumber(l, 1)), toBits(checkNumber(l, 2))))))
	}
}

func toBits(n lua.LNumber) uint64 {
	switch {
	case n >= 1<<64:
		return math.MaxUint64
	case n < 0:
		return uint64(int64(n))
	}
	return uint64(n)
}

// translate rewrites the syntax of Lua 5.2 to 5.4 as Lua 5.1, and keeps line numbers.
func translate(source string) string {
	t := translator{tokens: tokenize(source)}
	t.replaceTokens()
	for t.peek() != "" {
		t.group()
	}
	var out strings.Builder
	for _, token := range t.tokens {
		out.WriteString(token.space)
		out.WriteString(token.text)
	}
	return out.String()
}

// translator finds the operands of new operators. It parses expressions only, and skips all other tokens.
type translator struct {
	tokens []token
	at     int
}

func (t *translator) replaceTokens() {
	for i := range t.tokens {
		switch next := &t.tokens[i]; {
		case next.literal && next.text[0] != '[':
			next.text = translateEscapes(next.text)
		case next.text == "break": // Lua 5.1 allows it only at the end of a block
			next.space, next.text = next.space+"do break ", "end"
		case len(next.text) >= 18 && strings.HasPrefix(next.text, "0x"):
			if n, err := strconv.ParseUint(next.text, 0, 64); err == nil {
				next.text = strconv.FormatUint(n, 10)
			}
		case len(next.text) > 1 && next.text[0] == '0' && strings.Trim(next.text, "0123456789") == "":
			next.text += ".0" // gopher-lua would read it as octal
		case next.text == ">" && i > 1 && t.tokens[i-2].text == "<" && (t.tokens[i-1].text == "const" || t.tokens[i-1].text == "close"):
			t.tokens[i-2].text, t.tokens[i-1].text, next.text = " ", " ", " "
		}
	}
}

func (t *translator) peek() string { return t.tokens[t.at].text }

func (t *translator) skip() { t.at = min(t.at+1, len(t.tokens)-1) }

// group translates up to the next unmatched closing bracket, and skips that.
func (t *translator) group() {
	for next := t.peek(); next != "" && next != ")" && next != "]" && next != "}"; next = t.peek() {
		start := t.at
		if t.expression(0); t.at == start {
			t.skip()
		}
	}
	t.skip()
}

func (t *translator) expression(limit int) {
	start := t.at
	switch next := t.peek(); next {
	case "not", "-", "#", "~":
		t.skip()
		if t.expression(unaryPrecedence); next == "~" {
			t.tokens[start].text = ` ("").__bxor(-1,`
			t.tokens[t.at-1].text += ")"
		}
	default:
		t.operand()
	}
	for joined := 0; t.at > start && precedence[t.peek()] > limit; {
		operator := &t.tokens[t.at]
		t.skip()
		if operator.text == ".." {
			joined++
		}
		if operator.text == ".." && joined == maxJoined {
			t.expression(precedence[".."] - 1)
			operator.text = "..("
			t.tokens[t.at-1].text += " or false)" // parentheses alone would be dropped
			continue
		}
		t.expression(precedence[operator.text])
		if name := operatorNames[operator.text]; name != "" {
			t.tokens[start].text, operator.text = ` ("").`+name+"("+t.tokens[start].text, ","
			t.tokens[t.at-1].text += ")"
		}
	}
}

// operand skips a value with its calls and indexes.
func (t *translator) operand() {
	switch next := t.peek(); {
	case t.tokens[t.at].literal || next == "..." || isNumber(next):
		t.skip()
		return
	case next != "" && isWord(next[0]) && !slices.Contains(keywords, next):
		t.skip()
	}
	for {
		switch next := t.peek(); {
		case next == "." || next == ":":
			t.skip()
			t.skip()
		case next == "(" || next == "[" || next == "{":
			t.skip()
			t.group()
		case t.tokens[t.at].literal:
			t.skip()
		default:
			return
		}
	}
}
