package wire

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// specRoot is the first element of the path of every specification key in a level's list.
const specRoot = "spec"

// schema is what commands may contain at one released feature level. Its list has one entry a line:
//
//	rowel.v1.Start.partition    a protobuf field or enum value
//	spec.partitions.max_time    a specification key, by its JSON path
//	spec.plugins.config.*       a specification key with free-form content
//	spec.partitions.state=down  one allowed value of a field or key
type schema struct {
	names  map[string]bool
	values map[string][]string // by name; a name without an entry takes any value
}

func parseSchema(list string) *schema {
	s := &schema{names: map[string]bool{}, values: map[string][]string{}}
	for _, line := range strings.Fields(list) {
		if name, value, enumerated := strings.Cut(line, "="); enumerated {
			s.values[name] = append(s.values[name], value)
		} else {
			s.names[name] = true
		}
	}
	return s
}

// allows reports whether a field or key may have a value. The empty value selects the default.
func (s *schema) allows(name, value string) bool {
	values := s.values[name]
	return values == nil || value == "" || slices.Contains(values, value)
}

// checkSpec returns a Conflict error if a specification's JSON has a key or value outside the schema.
// An older controller exits on an unknown key, and diverges by refusing an unknown value.
func (s *schema) checkSpec(text []byte) error {
	var spec any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a plugin's configuration may hold numbers beyond float64
	if err := decoder.Decode(&spec); err != nil {
		return core.Errorf(core.Invalid, "decode the cluster's specification: %w", err)
	}
	return s.checkSpecValue(specRoot, spec)
}

func (s *schema) checkSpecValue(path string, value any) error {
	if s.names[path+".*"] { // a plugin's configuration
		return nil
	}
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			child := path + "." + key
			if !s.names[child] {
				return notKnown(child)
			}
			if err := s.checkSpecValue(child, value[key]); err != nil {
				return err
			}
		}
	case []any:
		for _, item := range value {
			if err := s.checkSpecValue(path, item); err != nil {
				return err
			}
		}
	case string:
		if !s.allows(path, value) {
			return valueNotKnown(path, value)
		}
	}
	return nil
}
