package structure

import (
	"encoding/json"
	"io/fs"
	"testing"

	"github.com/rowelhq/rowel/plugins"
	"github.com/rowelhq/rowel/sdk"
	policyparts "github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/parts/predict"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

// TestShippedSchemasSayWhatTheirStringsName requires an annotation wherever a configuration can hold free text.
func TestShippedSchemasSayWhatTheirStringsName(t *testing.T) {
	composed := policyparts.Policy(sdk.Info{}, fair.Part(), policyparts.Priority(), policyparts.PackGPU(), predict.Part(), topology.Part())
	schemas := map[string][]byte{"sdk/parts": []byte(composed.Info.ConfigSchema)}
	files, err := fs.Glob(plugins.Source, "*/*/schema.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no schemas: %v", err)
	}
	for _, file := range files {
		if schemas[file], err = fs.ReadFile(plugins.Source, file); err != nil {
			t.Fatal(err)
		}
	}
	for file, text := range schemas {
		var schema any
		if err := json.Unmarshal(text, &schema); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, key := range unannotated(schema, "") {
			t.Errorf(`%s: %s needs "x-rowel-name", with "none" if it names nothing in the cluster: see docs/plugins/names.md`, file, key)
		}
	}
}

// unannotated returns the places of a schema that take any string as a value or as a key.
func unannotated(node any, at string) (places []string) {
	decided := func(node any) bool {
		schema, _ := node.(map[string]any)
		return schema["x-rowel-name"] != nil || schema["enum"] != nil || schema["const"] != nil
	}
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			places = append(places, unannotated(item, at)...)
		}
	case map[string]any:
		if decided(node) {
			return nil
		}
		if node["type"] == "string" {
			places = append(places, at)
		}
		if node["type"] == "object" && node["additionalProperties"] != false && !decided(node["propertyNames"]) {
			places = append(places, at+"/propertyNames")
		}
		for key, child := range node {
			places = append(places, unannotated(child, at+"/"+key)...)
		}
	}
	return places
}
