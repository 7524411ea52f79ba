package plugincmd

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func TestOnlyAPathOrAFileNamesASource(t *testing.T) {
	for argument, want := range map[string]bool{
		"heal": false, "heal@1.0.0": false, "odd@1.0.0-x.wasm": false,
		"./heal": true, "heal/": true, ".": true, "..": true, "heal.wasm": true, "heal.lua": true, "/a@b/heal.wasm": true,
	} {
		if isSource(argument) != want {
			t.Errorf("%s: want %t", argument, want)
		}
	}
}

func TestOldestUnusedRevisionsAreRemoved(t *testing.T) {
	list := &api.PluginList{}
	for i := range keptRevisions + 4 {
		p := core.Plugin{Name: "mine", Version: "0.1.0+site", SHA256: fmt.Sprintf("%08x0", 99-i), InstalledAt: time.Unix(int64(i), 0)}
		if i > 0 {
			p = p.AsRevision()
		}
		if p.DeclaredVersion() != "0.1.0+site" {
			t.Errorf("%s declares %s", p.Version, p.DeclaredVersion())
		}
		list.Plugins = append(list.Plugins, &p)
	}
	ref := func(i int) core.PluginRef { return list.Plugins[i].Ref() }
	list.Slots = []*core.PluginSlot{{Active: &core.Activation{PluginRef: ref(1)}, Before: []core.Activation{{PluginRef: ref(3)}}}}
	want := []core.PluginRef{ref(2)}
	slices.Reverse(list.Plugins)
	if got := outdatedRevisions(list, "mine"); !slices.Equal(got, want) || outdatedRevisions(list, "other") != nil {
		t.Errorf("got %v, want %v", got, want)
	}
}
