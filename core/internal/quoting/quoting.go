// Package quoting keeps the verb %q the same in every build, for texts that the state stores or its digest covers. Go
// escapes the characters that its version of Unicode lacks, and the releases up to 0.6.0 were built with Unicode 15.
package quoting

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

const unicodeVersion = "15.0.0"

// Stable returns an operand for fmt. With %q it escapes the characters that Unicode has gained since.
func Stable[T string | rune](value T) any {
	if strings.ContainsFunc(string(value), isNewer) {
		return escaped{value: value}
	}
	return value
}

func isNewer(r rune) bool {
	return r >= utf8.RuneSelf && !unicode.Is(rangetable.Assigned(unicodeVersion), r)
}

type escaped struct{ value any }

func (e escaped) Format(to fmt.State, verb rune) {
	text := fmt.Sprintf(fmt.FormatString(to, verb), e.value)
	if verb == 'q' {
		text = escapeNewer(text)
	}
	_, _ = io.WriteString(to, text) // fmt buffers it
}

func escapeNewer(quoted string) string {
	var text strings.Builder
	for _, r := range quoted {
		if isNewer(r) {
			text.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			text.WriteRune(r)
		}
	}
	return text.String()
}
