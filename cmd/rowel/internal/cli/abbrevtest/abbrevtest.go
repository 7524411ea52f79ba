// Package abbrevtest checks lists of keywords in which an abbreviation selects the first match, as in scontrol and in
// sacct's formats.
package abbrevtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
)

// Keeps checks that every prefix of at least shortest letters selects the keyword that it selected in a release.
// released has the keywords in the order of that release, separated by spaces. find returns the name of the keyword
// that a word selects now, or "".
func Keeps(t *testing.T, released string, shortest int, find func(word string) string) {
	t.Helper()
	keywords := strings.Fields(strings.ToLower(released))
	for _, keyword := range keywords {
		for n := min(shortest, len(keyword)); n <= len(keyword); n++ {
			word, want := keyword[:n], keyword[:n]
			if !slices.Contains(keywords, word) {
				want = keywords[slices.IndexFunc(keywords, func(k string) bool { return strings.HasPrefix(k, word) })]
			}
			if got := find(word); got == "" || got != find(want) {
				t.Errorf("%q selects %q, but selected %q in a release: list new keywords after it", word, got, want)
			}
		}
	}
}

// KeepsFields is Keeps for the fields of a format.
func KeepsFields[T any](t *testing.T, released string, fields []columns.Field[T]) {
	t.Helper()
	Keeps(t, released, 1, func(word string) string {
		if found := slurmcli.FindField(fields, word); found != nil {
			return found.Name
		}
		return ""
	})
}
