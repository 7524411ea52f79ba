package config

import (
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core/inputfile"
)

// Load reads, decodes and checks a file. The error is Problems when the file can be read
// and is wrong, and otherwise names the path.
func Load(path string) (*Config, error) {
	src, err := inputfile.ReadSmallText(path)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return Parse(path, src)
}

// environment lets a file use variables of the process's environment, as env.NAME: one file
// then serves every pod of a StatefulSet.
func environment() *hcl.EvalContext {
	variables := map[string]cty.Value{}
	for _, entry := range os.Environ() {
		if name, value, ok := strings.Cut(entry, "="); ok && hclsyntax.ValidIdentifier(name) {
			variables[name] = cty.StringVal(value)
		}
	}
	return &hcl.EvalContext{Variables: map[string]cty.Value{"env": cty.ObjectVal(variables)}}
}

// Parse decodes and checks the text of a file; filename is only for messages. What the
// text does not set has the values of Default. The error is Problems.
func Parse(filename string, src []byte) (*Config, error) {
	var problems Problems
	body, err := parseHCL(filename, src)
	if err != nil {
		return nil, err
	}
	c := Default()
	c.source = source{file: filename, keys: map[string]hcl.Range{}}
	d := decoder{file: reflect.TypeFor[Config](), scope: environment(), source: c.source, problems: &problems}
	d.block(body, reflect.ValueOf(c).Elem(), "")
	if err := c.check(problems).err(); err != nil {
		return nil, err
	}
	c.source.retired = RetiredKeys(filename, src)
	return c, nil
}
