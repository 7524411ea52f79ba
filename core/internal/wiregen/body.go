package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// body is a function that is being written.
type body struct {
	*generator
	encodes bool   // it converts core's values to messages
	failure string // its results after an error
	fails   bool
	head    string
	lines   strings.Builder
}

func (b *body) line(format string, arguments ...any) {
	fmt.Fprintf(&b.lines, format+"\n", arguments...)
}

// call writes a call, and assigns its result unless to is empty.
func (b *body) call(to, call string, fails bool) {
	if fails {
		b.fails = true
		b.line("if %s = %s; err != nil {\nreturn %s\n}", strings.TrimPrefix(to+", err", ", "), call, b.failure)
	} else {
		b.line("%s", strings.TrimPrefix(to+" = "+call, " = "))
	}
}

// finish adds the function to the file. It also returns an error if one of its statements can fail.
func (b *body) finish(name, parameters string, result value) {
	declared, returned := result.text+" "+result.kind, result.text
	if b.fails {
		declared, returned = strings.TrimLeft(declared+", err error", ", "), strings.TrimLeft(returned+", nil", ", ")
	}
	if returned != "" {
		b.line("return %s", returned)
	}
	b.head = fmt.Sprintf("func %s(%s) (%s)", name, parameters, declared)
	b.written[name] = b
}

// copier writes encodeNAME(message, struct) or decodeNAME(struct, message), which fill their first argument. Each ends
// with the hand-written afterEncodeNAME or afterDecodeNAME, if there is one.
func (g *generator) copier(message, plain string, encodes bool) (name string, fails bool) {
	name, after, arguments, parameters := "decode"+message, "afterDecode"+message, "(v, m)", "v *"+plain+", m *"+message
	if encodes {
		name, after, arguments, parameters = "encode"+message, "afterEncode"+message, "(m, v)", "m *"+message+", v *"+plain
	}
	if g.written[name] == nil {
		b := &body{generator: g, encodes: encodes, failure: "err"}
		if !encodes {
			b.line("if m == nil {\nm = new(%s)\n}", message)
		}
		b.copyFields(g.match(message, plain))
		if hook, exists := g.functions[after]; exists {
			b.call("", after+arguments, hook.fails)
		}
		b.finish(name, parameters, value{})
	}
	return name, g.written[name].fails
}

// copyFields keeps each part in a variable. In the struct, a part is nil if all its fields are zero.
func (b *body) copyFields(pairs []pair, parts []value) {
	for _, part := range parts {
		b.line("var v%s %s", part.text, part.kind)
		if b.encodes {
			b.line("if v.%s != nil {\nv%[1]s = *v.%[1]s\n}", part.text)
		}
	}
	for _, p := range pairs {
		message, plain := value{"m." + p.message.text, p.message.kind}, value{"v." + p.plain.text, p.plain.kind}
		for _, part := range parts {
			plain.text = strings.Replace(plain.text, "v."+part.text+".", "v"+part.text+".", 1)
		}
		if b.encodes {
			b.assign(message, plain, p.codec)
		} else {
			b.assign(plain, message, p.codec)
		}
	}
	for _, part := range parts {
		if !b.encodes {
			b.line("if v%s != (%s{}) {\nv.%[1]s = new(v%[1]s)\n}", part.text, part.kind)
		}
	}
}

// assign writes the statements that convert one value. Its destination is zero before.
func (b *body) assign(to, from value, codec string) {
	plain, message, verbs := to, from, []string{"To", "to"}
	if b.encodes {
		plain, message, verbs = from, to, []string{"From", "from"}
	}
	for _, name := range []string{verbs[0] + codec, verbs[1] + codec, verbs[0] + codecs[plain.kind], verbs[1] + codecs[plain.kind]} {
		if f := b.functions[name]; f.returns == to.kind && (f.takes == from.kind || f.takes == "*"+from.kind) {
			if f.takes != from.kind {
				from.text = address(from)
			}
			b.call(to.text, name+"("+from.text+")", f.fails)
			return
		}
	}
	switch {
	case to.kind == from.kind:
		b.line("%s = %s", to.text, from.text)
	case b.castable(to.kind, from.kind):
		b.line("%s = %s(%s)", to.text, to.kind, from.text)
	case strings.HasPrefix(to.kind, "[]") && strings.HasPrefix(from.kind, "[]"):
		b.line("if len(%s) > 0 {\n%s = make(%s, len(%[1]s))\n}\nfor i := range %[1]s {", from.text, to.text, to.kind)
		b.assign(value{to.text + "[i]", to.kind[2:]}, value{from.text + "[i]", from.kind[2:]}, codec)
		b.line("}")
	case plain.kind[0] == '*':
		b.line("if %s != nil {", from.text)
		if b.pointee(to) != to {
			b.line("%s = new(%s)", to.text, to.kind[1:])
		}
		b.assign(b.pointee(to), b.pointee(from), codec)
		b.line("}")
	case b.structs[plain.kind] != nil && b.structs[message.kind[1:]] != nil:
		b.assignStruct(message, plain)
	default:
		b.refuse("cannot convert %s from %s to %s: name a codec in core/internal/wiregen/table.go", from.text, from.kind, to.kind)
	}
}

func (b *body) assignStruct(message, plain value) {
	kind := message.kind[1:]
	name, fails := b.copier(kind, plain.kind, b.encodes)
	present := message.text + " != nil"
	if b.encodes {
		present = fmt.Sprintf("%s != (%s{})", plain.text, plain.kind)
	}
	if slices.Contains(omittedIfZero, kind) {
		b.line("if %s {", present)
		defer b.line("}")
	}
	if b.encodes {
		b.line("%s = new(%s)", message.text, kind)
		b.call("", fmt.Sprintf("%s(%s, %s)", name, message.text, address(plain)), fails)
	} else {
		b.call("", fmt.Sprintf("%s(%s, %s)", name, address(plain), message.text), fails)
	}
}

// castable reports whether a Go conversion keeps every value. A duration also needs its unit, and so a codec.
func (b *body) castable(to, from string) bool {
	base := func(kind string) string {
		return strings.Replace(cmp.Or(b.underlying[kind], kind), "[]byte", "string", 1)
	}
	return base(to) == base(from) || base(to) == "uint32" && (base(from) == "uint8" || base(from) == "uint16")
}

// pointee dereferences a pointer, unless it is a message.
func (b *body) pointee(v value) value {
	if kind := v.kind[1:]; strings.Contains(kind, ".") || b.structs[kind] == nil {
		return value{"*" + v.text, kind}
	}
	return v
}

func address(v value) string { return strings.TrimPrefix("&"+v.text, "&*") }
