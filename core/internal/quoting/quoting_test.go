package quoting

import (
	"fmt"
	"strings"
	"testing"
	"unicode"
)

// U+1FAE8 is of Unicode 15, U+2FFC of 15.1 and U+1FAE9 of 16.
func TestOnlyQuotedNewerCharactersAreEscaped(t *testing.T) {
	for _, c := range []struct {
		format  string
		operand any
		want    string
	}{
		{format: "%q", operand: Stable("é\U0001FAE8\n"), want: "\"é\U0001FAE8\\n\""},
		{format: "%q", operand: Stable("é\U0001FAE9\u2FFC\xff"), want: `"é\U0001fae9\u2ffc\xff"`},
		{format: "%.2q", operand: Stable("a\U0001FAE9b"), want: `"a\U0001fae9"`},
		{format: "%q", operand: Stable('\U0001FAE9'), want: `'\U0001fae9'`},
		{format: "%.2s", operand: Stable("a\U0001FAE9b"), want: "a\U0001FAE9"},
	} {
		if got := fmt.Sprintf(c.format, c.operand); got != c.want {
			t.Errorf("%s: got %s, want %s", c.format, got, c.want)
		}
	}
}

// Unicode 15.0 has 149,186 characters. Of those, 170 are format characters, and 18 separators other than the space.
func TestAsManyCharactersStayAsUnicode15CanPrint(t *testing.T) {
	const printable = 149_186 - 170 - 18
	kept := 0
	for r := range unicode.MaxRune + 1 {
		isSurrogate := unicode.Is(unicode.Cs, r)
		if !isSurrogate && strings.ContainsRune(fmt.Sprintf("%q", Stable(r))[1:], r) {
			kept++
		}
	}
	if kept != printable {
		t.Errorf("%d characters are not escaped, want %d", kept, printable)
	}
}
