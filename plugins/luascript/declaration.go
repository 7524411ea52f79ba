package luascript

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// filesKey is the key of the configuration that holds the script, as for the admission rule.
const filesKey = "files"

// The values of a check's severity.
const (
	severityBroken = "broken"
	severityClosed = "closed"
)

// declaration is the argument of rowel.rule, rowel.gate, rowel.check or rowel.automation.
type declaration struct {
	Version     string            `json:"version"`
	Description string            `json:"description"`
	Inputs      []string          `json:"inputs"`
	Grants      []string          `json:"grants"`
	OnFailure   string            `json:"on_failure"`
	Config      *lua.LTable       `json:"config"` // the keys and their defaults
	Names       map[string]string `json:"names"`  // what the strings in some of those keys name
	Run         *lua.LFunction    `json:"run"`
	Severity    string            `json:"severity"` // of a check

	kind       string
	rule       *ruleFunctions // of rowel.rule, which has no Run
	properties []byte         // the schemas of Config's keys: a JSON object without its closing brace
}

// declare returns the function that declares a plugin of a kind. The first value of on_failure is its default.
func (c *call) declare(kind string, failureModes ...string) lua.LGFunction {
	return func(l *lua.LState) int {
		d := c.newDeclaration(l, kind)
		bridge.Must(l, bridge.Fill(reflect.ValueOf(d).Elem(), l.CheckTable(1), "rowel."+kind))
		if d.Run == nil {
			l.RaiseError("rowel.%s requires the function run", kind)
		}
		c.accept(l, d, failureModes...)
		return 0
	}
}

func (c *call) newDeclaration(l *lua.LState, kind string) *declaration {
	if c.declared.kind != "" {
		l.RaiseError("a script declares one plugin")
	}
	return &declaration{kind: kind, Version: "0.1.0", Config: l.NewTable()}
}

// accept checks a declaration, and makes it the script's.
func (c *call) accept(l *lua.LState, d *declaration, failureModes ...string) {
	inputs := inputsOf(d.kind)
	for _, input := range d.Inputs {
		isData := input == abi.InputState || strings.HasPrefix(input, abi.InputFeed) || strings.HasPrefix(input, abi.InputStateOf)
		if !isData && !slices.Contains(inputs, input) {
			l.RaiseError("unknown input %q: use %s, state, state:NAME or feed:NAME", input, strings.Join(inputs, ", "))
		}
	}
	isSeverity := d.kind == abi.KindCheck && (d.Severity == severityBroken || d.Severity == severityClosed)
	switch {
	case d.Severity != "" && !isSeverity:
		l.RaiseError("invalid severity %q: only a check has one, which is %s or %s", d.Severity, severityBroken, severityClosed)
	case d.kind == abi.KindGate && len(d.Grants) > 0:
		l.RaiseError("a rule declares no grants")
	case len(failureModes) > 0:
		d.OnFailure = cmp.Or(d.OnFailure, failureModes[0])
		if !slices.Contains(failureModes, d.OnFailure) {
			l.RaiseError("invalid on_failure %q: use %s", d.OnFailure, strings.Join(failureModes, " or "))
		}
	case d.OnFailure != "":
		l.RaiseError("an automation has no on_failure: a failed call has no effect")
	}
	d.properties = properties(l, d.Config, d.Names)
	c.declared = *d
}

// properties returns the schema of each key of a configuration, which has the type of its default.
func properties(l *lua.LState, defaults *lua.LTable, names map[string]string) []byte {
	for _, key := range slices.Sorted(maps.Keys(names)) {
		if kind := defaults.RawGetString(key).Type(); kind != lua.LTString && kind != lua.LTTable {
			l.RaiseError("names.%s: config has no such string or table", key)
		}
	}
	schemas := []byte{'{'}
	for key, value := range bridge.Pairs(defaults) {
		types := `"` + value.Type().String() + `"`
		switch {
		case key.Type() != lua.LTString || key.String() == filesKey:
			l.RaiseError("invalid key %s in config: use names other than %s, as in config = { limit = 4 }", key, filesKey)
		case value.Type() == lua.LTTable:
			types = `["array","object"]`
		case value.Type() != lua.LTString && value.Type() != lua.LTNumber && value.Type() != lua.LTBool:
			l.RaiseError("config.%s: expected a string, number, boolean or table, got %s", key, value.Type())
		}
		annotation := ""
		if named := names[key.String()]; named != "" {
			annotation = `"x-rowel-name":` + string(json.AppendString(nil, named))
			annotation = "," + annotation + `,"items":{` + annotation + `},"propertyNames":{` + annotation + "}"
		}
		schemas = append(json.AppendField(schemas, key.String()), `{"type":`+types+annotation+"}"...)
	}
	return schemas
}

// configuration returns the second argument of run: the defaults, replaced by the operator's values.
func (c *call) configuration() *lua.LTable {
	config := c.declared.Config
	for key, value := range c.config.Fields() {
		if key != filesKey {
			config.RawSetString(key, bridge.FromJSON(c.LState, value))
		}
	}
	return bridge.Strict(c.LState, "config", config)
}
