package main

import (
	"cmp"
	"fmt"
	"strings"
)

// The types that a Go plugin reads and writes as JSON. Reflection would enlarge every guest.
var (
	requests = []string{"AdmissionRequest", "AutomationRequest", "CheckRequest", "GateRequest"}
	answers  = []string{"AdmissionAnswer", "AutomationAnswer", "GateAnswer", "Manifest"}
)

// scalars has the expressions that read and append a plain value, and its zero.
var scalars = map[string]struct{ read, write, zero string }{
	"string":   {"d.Text()", "json.AppendString(out, %s)", `""`},
	"bool":     {"d.Bool()", "strconv.AppendBool(out, %s)", "false"},
	"int":      {"int(d.Int())", "strconv.AppendInt(out, int64(%s), 10)", "0"},
	"int32":    {"int32(d.Int())", "strconv.AppendInt(out, int64(%s), 10)", "0"},
	"int64":    {"d.Int()", "strconv.AppendInt(out, %s, 10)", "0"},
	"uint32":   {"uint32(d.Uint())", "strconv.AppendUint(out, uint64(%s), 10)", "0"},
	"uint64":   {"d.Uint()", "strconv.AppendUint(out, %s, 10)", "0"},
	"float64":  {"d.Value().Float(0)", "strconv.AppendFloat(out, %s, 'g', -1, 64)", "0"},
	"[]string": {"d.Texts()", "appendTexts(out, %s)", "nil"},
}

// codec collects the SDK's functions that read and append the ABI's structs.
type codec struct {
	structs   map[string][]*field
	functions map[string]string
}

func generateCodec(structs map[string][]*field) map[string]string {
	c := codec{structs, map[string]string{}}
	for _, name := range requests {
		c.read(name, "")
	}
	for _, name := range answers {
		c.write(name, "")
	}
	return c.functions
}

func address(x string) string { return strings.TrimPrefix("&"+x, "&*") }

// read returns the statements that decode into x. A null leaves a pointer or a map nil.
func (c codec) read(kind, x string) string {
	switch inner := strings.TrimLeft(strings.TrimPrefix(kind, "map[string]"), "*[]"); {
	case scalars[kind].read != "":
		return x + " = " + scalars[kind].read
	case kind[0] == '[':
		return fmt.Sprintf("d.Array(func() { %s })", c.read(inner, "*appendZero(&"+x+")"))
	case kind[0] == '*':
		return fmt.Sprintf("if !d.Null() {\n%s\n}", c.read(inner, "*allocate(&"+x+")"))
	case kind != inner:
		return fmt.Sprintf("if !d.Null() {\n%s = %s{}\nd.Object(func(key string) { %s })\n}", x, kind, c.read(inner, x+"[key]"))
	}
	body, cases := "d.Object(func(key string) {\nswitch key {\n%s}\n})", ""
	for _, f := range c.structs[kind] {
		switch {
		case f.Name == "JSON":
			body = "v.JSON = d.Raw(func() {\n" + body + "\n})"
		case f.KeepsEmpty && f.Type == "[]string":
			cases += fmt.Sprintf("case %q:\nif !d.Null() {\nv.%s = append([]string{}, d.Texts()...)\n}\n", f.JSON, f.Name)
		case f.JSON != "-":
			cases += fmt.Sprintf("case %q:\n%s\n", f.JSON, c.read(f.Type, "v."+f.Name))
		}
	}
	c.functions["read"+kind] = fmt.Sprintf("(d *json.Decoder, v *abi.%s) {\n"+body+"\n}", kind, cases)
	return fmt.Sprintf("read%s(d, %s)", kind, address(x))
}

// write returns the statements that append x to out. Zero fields are omitted, and a reason is cut to its limit.
func (c codec) write(kind, x string) string {
	switch {
	case scalars[kind].write != "":
		return fmt.Sprintf("out = "+scalars[kind].write, x)
	case kind[0] == '*':
		return c.write(kind[1:], "*"+x)
	case kind[0] == '[':
		return fmt.Sprintf("out = append(out, '[')\nfor i := range %s {\nout = separate(out, i)\n%s\n}\nout = append(out, ']')",
			x, c.write(kind[2:], x+"[i]"))
	}
	body := "out = append(out, '{')\n"
	for _, f := range c.structs[kind] {
		value := "v." + f.Name
		condition := strings.TrimSuffix(value+" != "+cmp.Or(scalars[f.Type].zero, "nil"), " != false")
		if f.Type[0] == '[' {
			condition = "len(" + value + ") > 0"
		} else if f.Name == "Reason" {
			value = "cut(" + value + ")"
		}
		body += fmt.Sprintf("if %s {\nout = json.AppendField(out, %q)\n%s\n}\n", condition, f.JSON, c.write(f.Type, value))
	}
	c.functions["append"+kind] = fmt.Sprintf("(out []byte, v *abi.%s) []byte {\n%sreturn append(out, '}')\n}", kind, body)
	return fmt.Sprintf("out = append%s(out, %s)", kind, address(x))
}
