package slurmcli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
)

// DocumentFlags returns --json and --yaml, whose optional value names the layout.
func DocumentFlags() []cli.Flag {
	const usage = "`PARSER` print %s in the layout of Slurm's data parser v0.0.42, or of v0.0.41 to v0.0.45 (default: text)"
	return []cli.Flag{
		command.OptionalValue(&cli.StringFlag{Name: "json", Usage: fmt.Sprintf(usage, "JSON")}),
		command.OptionalValue(&cli.StringFlag{Name: "yaml", Usage: fmt.Sprintf(usage, "YAML")}),
	}
}

// WantsDocument reports whether --json or --yaml is given.
func WantsDocument(c *cli.Context) bool { return c.IsSet("json") || c.IsSet("yaml") }

// WriteDocument adds Slurm's meta, errors and warnings to body, and prints it as JSON or YAML. response names its type
// in package slurmschema; without one, body is the same in every version.
func WriteDocument(c *cli.Context, cluster, response string, body slurmfmt.Object) error {
	type object = slurmfmt.Object
	syntax := "json"
	if c.IsSet("yaml") {
		syntax = "yaml"
	}
	parser := strings.TrimPrefix(c.String(syntax), "data_parser/")
	version, supported := slurmschema.ParseVersion(parser)
	switch {
	case parser == "list":
		names := view.List(slurmschema.Versions(), slurmschema.Version.String)
		_, err := fmt.Fprintln(c.App.Writer, strings.Join(names, "\n"))
		return err
	case slices.Contains([]string{"", "true", "latest", "v0.0.40"}, parser): // true: "rowel --json COMMAND"
		version = slurmschema.Default
	case !supported:
		return command.UsageErrorf("%s: --%s: unsupported data parser %.80q: use %s to %s",
			command.Name(c), syntax, parser, slurmschema.Oldest, slurmschema.Newest)
	}
	document := object{"errors": []object{}, "warnings": []object{}, "meta": object{
		"plugin": object{
			"type": "", "name": "", "data_parser": "data_parser/" + version.String(), "accounting_storage": "",
		},
		"client": object{
			"source": "", "user": slurmfmt.UserName(uint32(os.Getuid())), "group": slurmfmt.GroupName(uint32(os.Getgid())),
		},
		"command": []string{command.Name(c)},
		"slurm":   slurmfmt.Release(slurmfmt.Version, cluster),
	}}
	maps.Copy(document, body)
	var compact, indented bytes.Buffer
	if err := version.Layout().Type(response).Encode(&compact, document); err != nil {
		return err
	}
	if syntax == "yaml" {
		return writeYAML(c.App.Writer, compact.Bytes())
	}
	if err := json.Indent(&indented, append(compact.Bytes(), '\n'), "", "  "); err != nil {
		return err
	}
	_, err := indented.WriteTo(c.App.Writer)
	return err
}

// writeYAML prints JSON in YAML's block style. Every string is quoted.
func writeYAML(w io.Writer, encoded []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var plain any
	if err := decoder.Decode(&plain); err != nil {
		return err
	}
	_, err := w.Write(append(appendYAML([]byte("---"), plain, "\n"), '\n'))
	return err
}

// appendYAML appends a value after a key or a dash. newline includes the indentation of the value's entries.
func appendYAML(out []byte, value any, newline string) []byte {
	switch v := value.(type) {
	case map[string]any:
		if len(v) == 0 {
			return append(out, " {}"...)
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			name := key
			if key == "" || strings.Trim(key, "abcdefghijklmnopqrstuvwxyz_") != "" {
				name = strconv.Quote(key)
			}
			out = appendYAML(append(out, newline+name+":"...), v[key], newline+"  ")
		}
		return out
	case []any:
		if len(v) == 0 {
			return append(out, " []"...)
		}
		for _, item := range v {
			out = appendYAML(append(out, newline+"-"...), item, newline+"  ")
		}
		return out
	case string:
		return strconv.AppendQuote(append(out, ' '), v) // Go's escapes are a subset of YAML's
	case nil:
		return append(out, " null"...)
	}
	return fmt.Append(append(out, ' '), value)
}
