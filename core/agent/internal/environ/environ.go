// Package environ reads lists of NAME=VALUE. The last value of a name counts, as in os/exec.
package environ

import (
	"slices"
	"strings"
)

// Lookup returns a variable's value, and whether it is set.
func Lookup(environment []string, name string) (value string, set bool) {
	for _, variable := range slices.Backward(environment) {
		if value, set = strings.CutPrefix(variable, name+"="); set {
			return value, true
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
