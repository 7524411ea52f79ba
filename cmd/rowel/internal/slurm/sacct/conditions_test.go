package sacct

import (
	"math"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func FuzzCountRange(f *testing.F) {
	for _, seed := range []string{"4", "2-1k", "4-2", "-", "4194304K"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		first, _, _ := strings.Cut(text, "-")
		least, _ := parseCount(first)
		holds, err := countRange(func(*core.Job) uint32 { return uint32(least) })([]string{text})
		if err == nil && least <= math.MaxUint32 && !holds(nil) {
			t.Errorf("%q excludes its minimum", text)
		}
	})
}
