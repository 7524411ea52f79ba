package interp

import (
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// gopher-lua converts between strings and numbers as Go does: "010" is 8, and 10/3 has 17 digits.

// ToNumber converts a number or a numeric string.
func ToNumber(value lua.LValue) (lua.LNumber, bool) {
	text, isString := value.(lua.LString)
	if !isString {
		n, ok := value.(lua.LNumber)
		return n, ok
	}
	digits := strings.ToLower(strings.TrimSpace(string(text)))
	if strings.Contains(digits, "x") && !strings.Contains(digits, "p") {
		digits += "p0"
	}
	n, err := strconv.ParseFloat(digits, 64)
	return lua.LNumber(n), err == nil && !strings.ContainsAny(digits, "n_") // not inf or nan
}

func tonumber(l *lua.LState) int {
	n, ok := ToNumber(l.Get(1))
	if base := l.OptInt(2, 10); base != 10 {
		whole, err := strconv.ParseInt(strings.TrimSpace(l.CheckString(1)), base, 64)
		n, ok = lua.LNumber(whole), err == nil
	}
	if !ok {
		return Return(l, lua.LNil)
	}
	return Return(l, n)
}

// checkNumber returns argument n as ToNumber converts it.
func checkNumber(l *lua.LState, n int) lua.LNumber {
	number, ok := ToNumber(l.Get(n))
	if !ok {
		l.TypeError(n, lua.LTNumber)
	}
	return number
}

// textIfNumber returns a number as Lua prints it, and any other value as it is.
func textIfNumber(value lua.LValue) lua.LValue {
	number, isNumber := value.(lua.LNumber)
	switch n := float64(number); {
	case !isNumber:
		return value
	case math.IsNaN(n):
		return lua.LString("nan")
	case math.IsInf(n, 1):
		return lua.LString("inf")
	case math.IsInf(n, -1):
		return lua.LString("-inf")
	case n == math.Trunc(n) && math.Abs(n) < 1<<63:
		return lua.LString(strconv.FormatInt(int64(n), 10))
	default:
		return lua.LString(strconv.FormatFloat(n, 'g', 14, 64))
	}
}

// convertLikeLua replaces the implicit conversions of arithmetic, of the library math, and of tostring and table.concat.
func convertLikeLua(l *lua.LState) {
	l.SetFuncs(l.GetGlobal("string").(*lua.LTable), map[string]lua.LGFunction{ // it is also the metatable of strings
		"__add": arithmetic("add", func(a, b float64) float64 { return a + b }),
		"__sub": arithmetic("sub", func(a, b float64) float64 { return a - b }),
		"__mul": arithmetic("mul", func(a, b float64) float64 { return a * b }),
		"__div": arithmetic("div", func(a, b float64) float64 { return a / b }),
		"__mod": arithmetic("mod", func(a, b float64) float64 { return a - math.Floor(a/b)*b }),
		"__pow": arithmetic("pow", math.Pow),
		"__unm": func(l *lua.LState) int { return Return(l, -checkNumber(l, 1)) },
	})
	l.GetGlobal("math").(*lua.LTable).ForEach(func(_, member lua.LValue) { convertArguments(member, numberIfText) })
	convertArguments(l.GetGlobal("tostring"), func(_ *lua.LState, value lua.LValue) lua.LValue { return textIfNumber(value) })
	convertArguments(l.GetField(l.GetGlobal("table"), "concat"), textsIfList)
}

// arithmetic returns the metamethod of an operator, for an operand that is a string.
func arithmetic(name string, operate func(a, b float64) float64) lua.LGFunction {
	return func(l *lua.LState) int {
		left, right := l.Get(1), l.Get(2)
		a, leftIsNumber := ToNumber(left)
		b, rightIsNumber := ToNumber(right)
		if leftIsNumber && rightIsNumber {
			return Return(l, lua.LNumber(operate(float64(a), float64(b))))
		}
		other := l.GetMetaField(right, "__"+name)
		if right.Type() == lua.LTString || other == lua.LNil {
			l.RaiseError("cannot perform %s operation between %s and %s", name, left.Type(), right.Type())
		}
		l.Push(other)
		l.Call(Return(l, left, right), 1)
		return 1
	}
}

// convertArguments makes a function of the library convert its arguments first. It ignores other values.
func convertArguments(member lua.LValue, convert func(*lua.LState, lua.LValue) lua.LValue) {
	function, isFunction := member.(*lua.LFunction)
	if !isFunction {
		return
	}
	original := function.GFunction
	function.GFunction = func(l *lua.LState) int {
		for n := 1; n <= l.GetTop(); n++ {
			l.Replace(n, convert(l, l.Get(n)))
		}
		return original(l)
	}
}

func numberIfText(_ *lua.LState, value lua.LValue) lua.LValue {
	if value.Type() != lua.LTString {
		return value
	}
	if number, ok := ToNumber(value); ok {
		return number
	}
	return value
}

// textsIfList returns a copy of a list with textIfNumber of each element.
func textsIfList(l *lua.LState, value lua.LValue) lua.LValue {
	list, isList := value.(*lua.LTable)
	if !isList {
		return value
	}
	texts := l.CreateTable(list.Len(), 0)
	for i := 1; i <= list.Len(); i++ {
		texts.RawSetInt(i, textIfNumber(list.RawGetInt(i)))
	}
	return texts
}
