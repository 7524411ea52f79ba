// Package format prepares users' texts for messages.
package format

import "unicode/utf8"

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
