package shipped

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"

	"github.com/rowelhq/rowel/core"
)

// KeepBehaviour completes a configuration that was written for an earlier version of a plugin: it adds each absent key
// for which the new schema's x-rowel-earlier gives that version a value. It prints those keys, followed by the advice.
func KeepBehaviour[T ~string | ~[]byte](stderr io.Writer, schema string, earlier core.PluginRef, config T, advice string) T {
	var declared struct {
		Properties map[string]struct {
			Earlier map[string]json.RawMessage `json:"x-rowel-earlier"`
		}
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal([]byte(schema), &declared)                      // it skips the properties that are no objects
	_ = json.Unmarshal([]byte(cmp.Or(string(config), "{}")), &members) // anything but an object is for the plugin to refuse
	missing := map[string]json.RawMessage{}
	for key, property := range declared.Properties {
		if value := property.Earlier[earlier.Version]; value != nil && members != nil && members[key] == nil {
			missing[key], members[key] = value, value
		}
	}
	if len(missing) == 0 {
		return config
	}
	added, _ := json.Marshal(missing) // they were just decoded
	completed, _ := json.Marshal(members)
	fmt.Fprintf(stderr, "rowel: the behaviour of %s now requires %s: %s\n", earlier, added, advice)
	return T(completed)
}

// KeysAdded is the advice of a caller that uses the result of KeepBehaviour.
const KeysAdded = "adding that to its configuration; add it to your specification too"
