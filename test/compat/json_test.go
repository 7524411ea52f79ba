package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// readJSON returns the decoded JSON output of each command line.
func (c *cluster) readJSON(lines []string) map[string]any {
	c.t.Helper()
	outputs := map[string]any{}
	for _, line := range lines {
		var values []any // some commands print one per line
		for decoder := json.NewDecoder(strings.NewReader(c.rowel(strings.Fields(line + " --json")...))); decoder.More(); {
			var value any
			check(c.t, decoder.Decode(&value))
			values = append(values, value)
		}
		outputs[line] = values
	}
	return outputs
}

// compareJSON reports the released values that are missing or different. Objects may gain fields.
func compareJSON(t *testing.T, path string, released, current any) {
	t.Helper()
	switch want := released.(type) {
	case map[string]any:
		got, _ := current.(map[string]any)
		for key := range want {
			if value, found := got[key]; !found {
				t.Errorf("%s/%s is missing", path, key)
			} else if key != "elapsed_seconds" && key != "age_seconds" {
				compareJSON(t, path+"/"+key, want[key], value)
			}
		}
	case []any:
		got, _ := current.([]any)
		if len(got) != len(want) {
			t.Errorf("%s is %v, was %v", path, current, released)
			return
		}
		for i := range want {
			compareJSON(t, fmt.Sprint(path, "/", i), want[i], got[i])
		}
	default:
		if current != released {
			t.Errorf("%s is %v, was %v", path, current, released)
		}
	}
}
