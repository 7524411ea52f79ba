// Package format writes the values that both the controller and the agent print.
package format

import (
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
)

// Dependencies returns a job's dependencies in the syntax of --dependency.
func Dependencies(terms *core.Terms) string {
	var items []string
	for _, d := range terms.Dependencies {
		items = append(items, d.String())
	}
	if terms.AnyOf {
		return strings.Join(items, "?")
	}
	return strings.Join(items, ",")
}

// Shorten cuts a text of more than most bytes at a character boundary, and marks the cut.
func Shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	for most > 0 && !utf8.RuneStart(text[most]) {
		most--
	}
	return text[:most] + "…"
}
