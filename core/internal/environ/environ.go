// Package environ reads and builds lists of NAME=VALUE. The last value of a name counts, as in os/exec.
package environ

import (
	"slices"
	"strings"
)

// Lookup returns a variable's value, and whether it is set.
func Lookup(environment []string, name string) (value string, set bool) {
	for _, variable := range slices.Backward(environment) {
		if rest, ok := strings.CutPrefix(variable, name); ok && strings.HasPrefix(rest, "=") {
			return rest[1:], true
		}
	}
	return "", false
}

// Get returns a variable's value, or "" if it is not set.
func Get(environment []string, name string) string {
	value, _ := Lookup(environment, name)
	return value
}

// Without returns a copy of a list that lacks a variable.
func Without(environment []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
}

// List returns variables as a sorted list.
func List(variables map[string]string) []string {
	list := make([]string, 0, len(variables))
	for name, value := range variables {
		list = append(list, name+"="+value)
	}
	slices.Sort(list)
	return list
}
