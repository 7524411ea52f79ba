package plugin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/rowelhq/rowel/core"
)

// MaxConfig is the largest configuration that a plugin takes, in bytes, without its member "files".
const MaxConfig = 64 << 10

// schemaURL names the schema for the compiler. A relative URL would require a working directory.
const schemaURL = "file:///schema.json"

// compileSchema compiles a manifest's JSON Schema, of any draft. It loads no external resource.
func compileSchema(text string) (*jsonschema.Schema, error) {
	if text == "" {
		return nil, nil
	}
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("the configuration schema is not JSON: %w", err)
	}
	if hasReference(doc) {
		return nil, errors.New(`the configuration schema uses "$ref", which is not supported: ` +
			`inline the definition, so that validation time is bounded`)
	}
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	compiler.UseLoader(jsonschema.SchemeURLLoader{}) // has no schemes, so it fetches nothing
	if err := compiler.AddResource(schemaURL, doc); err != nil {
		return nil, fmt.Errorf("the configuration schema is not a valid JSON Schema: %w", schemaErrorText(err))
	}
	schema, err := compiler.Compile(schemaURL)
	if err != nil {
		return nil, fmt.Errorf("the configuration schema is not a valid JSON Schema: %w", schemaErrorText(err))
	}
	return schema, nil
}

// hasReference reports whether a schema has a reference anywhere. Validation has no fuel limit, and a few hundred
// schemas that each refer to the next one twice would make it run indefinitely.
func hasReference(doc any) bool {
	switch at := doc.(type) {
	case map[string]any:
		for key, value := range at {
			isReference := key == "$ref" || key == "$dynamicRef" || key == "$recursiveRef"
			if isReference || hasReference(value) {
				return true
			}
		}
	case []any:
		for _, value := range at {
			if hasReference(value) {
				return true
			}
		}
	}
	return false
}

// ValidateConfig checks a configuration against the schema of a manifest, without loading the plugin.
func ValidateConfig(schema string, config json.RawMessage) error {
	compiled, err := compileSchema(schema)
	if err != nil {
		return err
	}
	p := &Plugin{schema: compiled}
	_, err = p.validateConfig(config)
	return err
}

// validateConfig checks a configuration against the plugin's schema and returns it compact. An empty one is an empty
// object.
func (p *Plugin) validateConfig(config json.RawMessage) (json.RawMessage, error) {
	if len(bytes.TrimSpace(config)) == 0 {
		config = json.RawMessage("{}")
	}
	if core.CheckPluginConfigSize(config) != nil {
		return nil, fmt.Errorf("configuration too large: %d bytes, the limit is %d", len(config), MaxConfig)
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(config))
	if err != nil {
		return nil, fmt.Errorf("the configuration is not JSON: %w", err)
	}
	object, isObject := value.(map[string]any)
	isEmpty := isObject && len(object) == 0
	if p.schema == nil && !isEmpty {
		return nil, errors.New("it takes no configuration")
	}
	if p.schema != nil {
		if err := p.schema.Validate(value); err != nil {
			return nil, fmt.Errorf("the configuration does not satisfy its schema: %w", schemaErrorText(err))
		}
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, config); err != nil {
		return nil, fmt.Errorf("the configuration is not JSON: %w", err)
	}
	return compact.Bytes(), nil
}

// schemaErrorText returns a validation error as one line, with the first few leaves of its tree of causes.
func schemaErrorText(err error) error {
	const maxCauses = 3
	var invalid *jsonschema.ValidationError
	if schema, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		err = schema.Err
	}
	if !errors.As(err, &invalid) {
		return errors.New(printable(shorten(err.Error())))
	}
	var causes []string
	var walk func(jsonschema.OutputUnit)
	walk = func(e jsonschema.OutputUnit) {
		for _, cause := range e.Errors {
			walk(cause)
		}
		if len(e.Errors) == 0 && len(causes) <= maxCauses {
			causes = append(causes, fmt.Sprintf("%s: %s", cmp.Or(e.InstanceLocation, "/"), e.Error))
		}
	}
	walk(*invalid.DetailedOutput())
	if len(causes) > maxCauses {
		causes[maxCauses] = "and more"
	}
	return errors.New(printable(shorten(strings.Join(causes, "; "))))
}
