package wire

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestLargePluginFilesAreBoundedAndRequireLevel4(t *testing.T) {
	config := func(key string, size int) []byte {
		return []byte(`{"` + key + `":{"a":"` + strings.Repeat("x", size) + `"}}`)
	}
	large := config("files", 100<<10)
	if err := core.CheckPluginConfigSize(large); err != nil {
		t.Error(err)
	}
	for _, oversized := range [][]byte{config("other", 100<<10), config("files", 512<<10)} {
		if err := core.CheckPluginConfigSize(oversized); core.KindOf(err) != core.Exhausted {
			t.Errorf("%.20s: got %v", oversized, err)
		}
	}
	for _, command := range []core.Command{
		core.ActivatePlugin{Config: string(large)},
		core.ReplaceSpec{Spec: core.ClusterSpec{Plugins: []core.PluginUse{{Name: "lua", Config: large}}}},
	} {
		for level, accepted := range map[uint32]bool{3: false, 4: true} {
			if _, err := EncodeCommandFor(command, level); (err == nil) != accepted {
				t.Errorf("%T at level %d: got %v", command, level, err)
			}
		}
	}
}
