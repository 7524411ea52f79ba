package program

import (
	"slices"
	"strings"
	"testing"
)

func TestLogKeepsItsLastWholeMessages(t *testing.T) {
	const limit = 8
	for text, want := range map[string]string{
		"one\ntwo\n":                          "one\ntwo\n",
		"zero\none\ntwo\n":                    "one\ntwo\n",
		"three\ntwo\n":                        "two\n",
		"first\n a\n b\nc\n":                  "c\n",
		"one long message":                    "",
		strings.Repeat("noise\n", 99) + "end": "end",
	} {
		for size := 1; size <= len(text); size++ {
			log := &logBuffer{limit: limit}
			for part := range slices.Chunk([]byte(text), size) {
				_, _ = log.Write(part) // never fails
			}
			if got := string(log.messages()); got != want || len(log.data) > 2*limit {
				t.Fatalf("%q in parts of %d bytes: got %q of %d bytes, want %q", text, size, got, len(log.data), want)
			}
		}
	}
}
