package gpu

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// instinct describes two cards, which the KFD lists against their bus order.
func instinct(t *testing.T, partitions int) (*sysfs.Root, []GPU) {
	tree := testenv.NewTree(t, 2, 1, 1)
	for card, bus := range []int{0x63, 0x03} {
		tree.Write(tree.PCI(fmt.Sprintf("0000:%02x:00.0", bus), "amdgpu", 1-card)+"/product_name", "MI")
		for p := range partitions {
			tree.KFD(9+card*partitions+p, bus<<8|p, 128+8*card+p, fmt.Sprint("unique_id ", 10+card))
		}
	}
	root := sysfs.Open(tree.Root)
	found, _ := Find(root, "")
	return root, found
}

func TestEachPartitionIsAGPU(t *testing.T) {
	root, found := instinct(t, 2)
	v := NewInventory(Gres(found), found, "")
	v.NameByUUID() // which partitions share
	if got := describe(v); got != "0:mi:amd=0 1:mi:amd=1 2:mi:amd=2 3:mi:amd=3" || CountCards(root, "") != 2 {
		t.Fatalf("got %s on %d cards", got, CountCards(root, ""))
	}
	if g := v.GPU(v.Devices[1]); g.Address != "0000:63:00.0" || g.NUMA[0] != 1 {
		t.Errorf("GPU 1 is %+v", g)
	}
	if got := v.Denied(v.Devices[:1]); !slices.Equal(got, []string{"226:129", "226:136", "226:137"}) {
		t.Errorf("denied %v", got)
	}
	if got := describe(NewInventory("gpu:2", found, "")); got != "0::amd=0 2::amd=2" {
		t.Errorf("two configured GPUs are %s, want one on each card", got)
	}
}

func TestWholeAMDCardsHaveUUIDs(t *testing.T) {
	_, found := instinct(t, 1)
	v := NewInventory("gpu:2", found, "")
	if v.NameByUUID(); describe(v) != "0::amd=GPU-000000000000000a 1::amd=GPU-000000000000000b" {
		t.Errorf("got %s", describe(v))
	}
	if got := v.ToolID(v.Devices[0]); got != "1" {
		t.Errorf("amd-smi's number of the card on the later bus is %s", got)
	}
}

func TestAdoptedJobHoldsTheGPUThatItUses(t *testing.T) {
	_, amd := instinct(t, 1)
	nvidia := []GPU{{Vendor: NVIDIA, Fault: faultExcluded}, {Vendor: NVIDIA, UUID: "GPU-b"}}
	for _, test := range []struct {
		found  []GPU
		id     string
		denied []string
		want   uint32
	}{{amd, "0", nil, 0}, {amd, "0", []string{"226:128"}, 1}, {nvidia, "0", nil, 1}, {nvidia, "GPU-b", nil, 1}} {
		share := NewInventory(Gres(test.found), test.found, "").Adopt(&wire.Share{
			Devices:  []*wire.Device{{Name: "gpu", Vendor: test.found[0].Vendor, VisibleId: test.id}},
			Isolated: test.denied != nil, DeniedDevices: test.denied,
		})
		if got := share.Devices[0].Index; got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}

func FuzzParseProperties(f *testing.F) {
	f.Add("simd_count 152\nlocation_id 1281\n")
	f.Fuzz(func(t *testing.T, text string) {
		for name, value := range parseProperties(text) {
			if !strings.Contains(text, name+" ") || !strings.Contains(text, fmt.Sprint(value)) {
				t.Errorf("invented %s %d", name, value)
			}
		}
	})
}
