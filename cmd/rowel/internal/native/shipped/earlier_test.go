package shipped

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

func TestOnlyAbsentKeysOfTheEarlierVersionAreAdded(t *testing.T) {
	const schema = `{"properties": {"any": true, "a": {"x-rowel-earlier": {"1.0.0": [1, 2], "1.1.0": []}},
		"b": {"x-rowel-earlier": {"1.0.0": false}}, "c": {"x-rowel-earlier": "malformed"}}}`
	for _, c := range []struct{ version, config, want, printed string }{
		{"1.0.0", "", `{"a":[1,2],"b":false}`, `{"a":[1,2],"b":false}`},
		{"1.0.0", `{"b":true,"z":9007199254740993}`, `{"a":[1,2],"b":true,"z":9007199254740993}`, `{"a":[1,2]}`},
		{"1.1.0", "{}", `{"a":[]}`, `{"a":[]}`},
		{"1.0.0", `{"b":null, "a":0}`, `{"b":null, "a":0}`, ""},
		{"2.0.0", "", "", ""},
		{"", "", "", ""},
		{"1.0.0", "[]", "[]", ""},
		{"1.0.0", "null", "null", ""},
	} {
		var printed strings.Builder
		got := KeepBehaviour(&printed, schema, core.PluginRef{Name: "p", Version: c.version}, c.config, KeysAdded)
		if got != c.want || !strings.Contains(printed.String(), c.printed) || c.printed == "" && printed.Len() > 0 {
			t.Errorf("%+v: got %s, printed %q", c, got, printed.String())
		}
	}
}

func TestShippedSchemasAcceptTheirEarlierValues(t *testing.T) {
	for _, name := range plugin.ShippedNames() {
		outline := plugin.ShippedOutline(name)
		var schema struct {
			Properties map[string]struct {
				Earlier map[string]any `json:"x-rowel-earlier"`
			}
		}
		_ = json.Unmarshal([]byte(outline.ConfigSchema), &schema) // some have none
		for key, property := range schema.Properties {
			for version := range property.Earlier {
				ref := core.PluginRef{Name: name, Version: version}
				config := KeepBehaviour(t.Output(), outline.ConfigSchema, ref, "", KeysAdded)
				if err := plugin.ValidateConfig(outline.ConfigSchema, []byte(config)); err != nil || !plugin.Outdated("", ref) {
					t.Errorf("%s of %s: released: %v, error %v", key, ref, plugin.Outdated("", ref), err)
				}
			}
		}
	}
}
