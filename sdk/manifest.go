package sdk

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// manifest writes abi.Manifest as JSON.
func (i Info) manifest(kind string, inputs, grants []string, onFailure string) []byte {
	out := strconv.AppendInt(json.AppendField([]byte{'{'}, "abi"), abi.Major, 10)
	for _, field := range [...][2]string{
		{"kind", kind},
		{"name", i.Name},
		{"version", i.Version},
		{"description", i.Description},
		{"config_schema", i.ConfigSchema},
		{"on_failure", onFailure},
	} {
		if field[1] != "" {
			out = json.AppendString(json.AppendField(out, field[0]), field[1])
		}
	}
	return append(appendList(appendList(out, "grants", grants), "inputs", inputs), '}')
}

// appendList appends a field with a list of strings, unless the list is empty.
func appendList(out []byte, field string, items []string) []byte {
	if len(items) == 0 {
		return out
	}
	out = append(json.AppendField(out, field), '[')
	for n, item := range items {
		if n > 0 {
			out = append(out, ',')
		}
		out = json.AppendString(out, item)
	}
	return append(out, ']')
}
