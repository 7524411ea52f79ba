package validate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestHostsAreSortedAsInTheirList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	layouts := []string{"n%03d", "m%03d", "n%d", "gp%02d", "r1n%d", "n%dx", "n9999999%03d"}
	for range 2000 {
		some := layouts[random.IntN(len(layouts)):]
		some = some[:1+random.IntN(min(len(some), 3))]
		var names []string
		for _, number := range random.Perm(120)[:2+random.IntN(5)] {
			names = append(names, fmt.Sprintf(some[random.IntN(len(some))], number))
		}
		want, _ := core.ExpandHosts(core.FoldHosts(names))
		if got, err := sortHosts(names); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v gives %v, %v; want %v", names, got, err, want)
		}
	}
}
