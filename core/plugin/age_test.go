package plugin

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestGoGuestsKeepTheirSize has the embedded policy decide the same again and again.
func TestGoGuestsKeepTheirSize(t *testing.T) {
	testenv.Slow(t)
	for name, test := range map[string]struct {
		picture *abi.Picture
		cycles  int
	}{
		"1,000 jobs": {sdktest.Synthetic(1, 1000, 1000, 0.7), 1000},
		"no job":     {sdktest.Synthetic(1, 10, 0, 0), 20_000},
	} {
		t.Run(name, func(t *testing.T) {
			policy := load(t, Embedded(), Limits{Memory: 1 << 30})
			var early uint32
			for cycle := range test.cycles {
				if _, err := policy.Cycle(t.Context(), test.picture); err != nil {
					t.Fatal(err)
				}
				if cycle == test.cycles/10 {
					early = policy.Stats().MemoryPages
				}
			}
			if late := policy.Stats().MemoryPages; late > early {
				t.Errorf("it has %d pages of memory after %d cycles, and had %d after a tenth of them", late, test.cycles, early)
			}
		})
	}
}
