package litecmds

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite/redirect"
)

func TestEntriesHaveTheNamesOfTheirCommands(t *testing.T) {
	set := Set{Now: time.Now}
	for _, e := range set.entries() {
		for _, name := range e.build().Names() {
			if commands := set.For([]string{name}); commands == nil || !slices.Contains(commands[len(commands)-1].Names(), e.name) {
				t.Errorf("%s does not select the entry %s", name, e.name)
			}
		}
	}
}

func TestHasEveryRedirectedCommand(t *testing.T) {
	for _, name := range redirect.Commands() {
		if (Set{Now: time.Now}).For([]string{name}) == nil {
			t.Errorf("rowel redirects %s to rowel-lite, which lacks it", name)
		}
	}
}
