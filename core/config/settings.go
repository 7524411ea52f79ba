package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core"
)

// Setting is the value of one key, and where it comes from.
type Setting struct {
	Key   string // dotted
	Value string // as a file would have it; for a command, the lines of its block
	File  string // empty: it is the default
	Line  int
}

// Settings returns every key that a daemon reads, in the order of the schema.
func (c *Config) Settings(daemon Daemon) (all []Setting) {
	names := slices.Clone(plainKeys())
	for _, command := range c.Commands {
		names = append(names, commandPrefix+command.Name)
	}
	for _, key := range names {
		if readersOf(key)&daemon != 0 {
			all = append(all, c.Setting(key))
		}
	}
	return all
}

// readersOf is SharersOf with the keys of a machine.
func readersOf(key string) Daemon {
	switch block, _, _ := strings.Cut(key, "."); block {
	case "web":
		return 0
	case "agent":
		return AgentDaemon
	case "api", "raft", "probes", "metrics", "bootstrap", "join_dir":
		return ControllerDaemon
	}
	if key == "backup.public_key_file" {
		return ControllerDaemon
	}
	if readers := SharersOf(key); readers != 0 {
		return readers
	}
	return ControllerDaemon | AgentDaemon
}

// Setting returns a key that is not in a labelled block, or a command that the configuration has.
func (c *Config) Setting(key string) Setting {
	at := c.source.keys[key]
	setting := Setting{Key: key, File: at.Filename, Line: at.Start.Line}
	value := c.value(key)
	if value.Kind() != reflect.Struct {
		setting.Value = notation(key, value)
		return setting
	}
	var lines []string
	for i := range value.NumField() {
		if name := nameOf(value.Type().Field(i)); name != "" && !value.Field(i).IsZero() {
			lines = append(lines, name+" = "+notation(name, value.Field(i)))
		}
	}
	setting.Value = strings.Join(lines, "\n")
	return setting
}

// notation writes the value of a key in HCL.
func notation(key string, value reflect.Value) string {
	var written cty.Value
	switch v := value.Interface().(type) {
	case time.Duration:
		written = cty.StringVal(core.Duration(v).String())
	case Size:
		written = cty.StringVal("")
		if v != 0 {
			written = cty.StringVal(v.String())
		}
	case int:
		return fmt.Sprint(v)
	case *bool:
		if v == nil {
			return "null"
		}
		return fmt.Sprint(*v)
	case string:
		written = cty.StringVal(v)
		isList := key == "hooks.prolog" || key == "hooks.epilog"
		if isList && strings.Contains(v, "\n") {
			written = toCty(reflect.ValueOf(strings.Split(v, "\n")))
		}
	default:
		written = toCty(value)
	}
	return string(hclwrite.TokensForValue(written).Bytes())
}
