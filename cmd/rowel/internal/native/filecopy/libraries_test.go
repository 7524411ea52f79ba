package filecopy

import (
	"slices"
	"strings"
	"testing"
)

func FuzzParseLibraries(f *testing.F) {
	const listing = "\tlinux-vdso.so.1 (0x1)\n\tliba.so => /my libs/liba.so (0x2)\n\tlibb.so => not found\n\t/lib64/ld.so (0x3)\n"
	if got := parseLibraries(listing); !slices.Equal(got, []string{"/my libs/liba.so"}) {
		f.Errorf("got %q", got)
	}
	f.Add(listing)
	f.Fuzz(func(t *testing.T, listing string) {
		for _, path := range parseLibraries(listing) {
			if path == "" || !strings.Contains(listing, " => "+path) {
				t.Errorf("%q is not listed", path)
			}
		}
	})
}
