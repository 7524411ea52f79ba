package activation

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The annotations of a configuration schema. Validators ignore them, also those of earlier releases.
const (
	nameKeyword    = "x-rowel-name"    // what a string names: a key of nameKinds, or "none"
	extractKeyword = "x-rowel-extract" // a regular expression whose last group finds the names in a longer text
)

// nameList holds the names of one kind below one key of a configuration.
type nameList struct {
	key   string // dotted, with * for any member
	kind  string
	names []string
}

type nameCollector struct{ lists []*nameList }

// namesIn returns the names that a configuration has according to its schema's annotations, in a stable order.
func namesIn(schema, config string) []*nameList {
	var rules, value any
	if !strings.Contains(schema, nameKeyword) || json.Unmarshal([]byte(schema), &rules) != nil ||
		json.Unmarshal([]byte(config), &value) != nil {
		return nil
	}
	var c nameCollector
	c.walk(rules, value, "")
	return c.lists
}

func (c *nameCollector) walk(rules, value any, key string) {
	schema, _ := rules.(map[string]any)
	if schema == nil || schema[nameKeyword] == "none" {
		return
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		branches, _ := schema[keyword].([]any)
		if keyword != "allOf" && slices.ContainsFunc(branches, func(branch any) bool { return isConstantOf(branch, value) }) {
			continue // such as "all" in place of a name
		}
		for _, branch := range branches {
			c.walk(branch, value, key)
		}
	}
	switch value := value.(type) {
	case string:
		c.add(schema, value, key)
	case []any:
		first, rest := schema["prefixItems"], schema["items"]
		if _, tuple := rest.([]any); tuple { // before draft 2020-12
			first, rest = rest, schema["additionalItems"]
		}
		prefix, _ := first.([]any)
		for i, item := range value {
			if i < len(prefix) {
				c.walk(prefix[i], item, key)
			} else {
				c.walk(rest, item, key)
			}
		}
	case map[string]any:
		c.walkObject(schema, value, key)
	}
}

func (c *nameCollector) walkObject(schema, object map[string]any, key string) {
	properties, _ := schema["properties"].(map[string]any)
	patterns, _ := schema["patternProperties"].(map[string]any)
	for _, member := range slices.Sorted(maps.Keys(object)) {
		rules, described := properties[member]
		if described {
			c.walk(rules, object[member], key+"."+member)
		} else {
			c.walk(schema["propertyNames"], member, key)
		}
		for _, pattern := range slices.Sorted(maps.Keys(patterns)) {
			if matches, _ := regexp.MatchString(pattern, member); matches { // the validator has compiled it
				c.walk(patterns[pattern], object[member], key+".*")
				described = true
			}
		}
		if !described {
			c.walk(schema["additionalProperties"], object[member], key+".*")
		}
	}
}

// isConstantOf reports whether a schema lists a string in const or enum.
func isConstantOf(rules, value any) bool {
	schema, _ := rules.(map[string]any)
	listed, _ := schema["enum"].([]any)
	_, isText := value.(string)
	return isText && (schema["const"] == value || slices.Contains(listed, value))
}

func (c *nameCollector) add(schema map[string]any, text, key string) {
	kind, annotated := schema[nameKeyword].(string)
	if !annotated || text == "" {
		return
	}
	names := []string{text}
	if pattern, extracts := schema[extractKeyword].(string); extracts {
		expression, err := regexp.Compile(pattern)
		names = nil
		if err != nil {
			kind = extractKeyword + " " + pattern // reported like an unknown kind
		} else {
			for _, match := range expression.FindAllStringSubmatch(text, -1) {
				names = append(names, match[len(match)-1])
			}
		}
	}
	key = strings.TrimPrefix(key, ".")
	at := slices.IndexFunc(c.lists, func(l *nameList) bool { return l.key == key && l.kind == kind })
	if at < 0 {
		at, c.lists = len(c.lists), append(c.lists, &nameList{key: key, kind: kind})
	}
	c.lists[at].names = append(c.lists[at].names, names...)
}
