package gpu

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/test/testenv"
)

const smiList = `GPU 0: NVIDIA A100 (UUID: GPU-0)
GPU 1: NVIDIA A100 (UUID: GPU-1)
  MIG 3g.20gb     Device  0: (UUID: MIG-aa)
  MIG 1g.5gb      Device  1: (UUID: MIG-bb)
`

const smiReport = `<?xml version="1.0" ?>
<!DOCTYPE nvidia_smi_log SYSTEM "nvsmi_device_v12.dtd">
<nvidia_smi_log>
<gpu id="00000000:10:00.0"><mig_devices>None</mig_devices><uuid>GPU-0</uuid></gpu>
<gpu id="00000000:11:00.0"><mig_devices>
<mig_device><index>0</index><gpu_instance_id>2</gpu_instance_id><compute_instance_id>0</compute_instance_id></mig_device>
<mig_device><index>1</index><gpu_instance_id>9</gpu_instance_id><compute_instance_id>0</compute_instance_id></mig_device>
</mig_devices><uuid>GPU-1</uuid></gpu>
</nvidia_smi_log>`

func describe(v *Inventory) string {
	var devices []string
	for _, d := range v.Devices {
		devices = append(devices, fmt.Sprintf("%d:%s:%s=%s", d.Index, d.Type, d.Vendor, d.VisibleId))
	}
	return strings.Join(devices, " ")
}

func TestGPUsAreFoundAndMatched(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	tree.PCI("0000:00:01.0", "virtio-pci", -1)
	tree.PCI("0000:00:02.0", "i915", -1)
	amd := tree.PCI("0000:01:00.0", "amdgpu", -1)
	tree.Write(amd+"/product_name", "AMD MI210")
	tree.Write(amd+"/drm/renderD128/dev", "226:128")
	tree.NVIDIA(0, 1)
	for _, test := range []struct{ vendor, gres, want string }{
		{"", "", "0:amd_mi210:amd=0 1:nvidia_a100:nvidia=0"},
		{"", "gpu:1", "1::nvidia=0"},
		{"", "gpu:a100:1,gpu:mi210:1", "0:mi210:amd=0 1:a100:nvidia=0"},
		{"", "gpu:3", "0::nvidia= 1::nvidia= 2::nvidia="},
		{AMD, "", "0:amd_mi210:amd=0"},
		{AMD, "gpu:2", "0::amd= 1::amd="},
		{Intel, "", "0::intel=0"},
	} {
		found, _ := Find(sysfs.Open(tree.Root), test.vendor)
		offered := core.Gres(test.gres)
		if offered == "" {
			offered = Gres(found)
		}
		if got := describe(NewInventory(offered, found, test.vendor)); got != test.want {
			t.Errorf("%+v: got %s", test, got)
		}
	}
	found, _ := Find(sysfs.Open(tree.Root), "")
	if v := NewInventory("gpu:1", found, ""); !slices.Equal(v.Denied(v.Devices), []string{"226:128"}) {
		t.Errorf("denied %v, want the GPU that is not offered", v.Denied(v.Devices))
	}
}

func TestMIGInstancesReplaceTheirCard(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	tree.NVIDIA(0, 0)
	tree.NVIDIA(1, 0)
	tree.Write("proc/devices", "Character devices:\n195 nvidia\n508 nvidia-caps")
	for path, minor := range map[string]int{"gi2": 156, "gi2/ci0": 157, "gi9": 219, "gi9/ci0": 220} {
		tree.Write("proc/driver/nvidia/capabilities/gpu1/mig/"+path+"/access", fmt.Sprint("DeviceFileMinor: ", minor))
	}
	tree.Write("rowel-commands/nvidia-smi-L", smiList)
	tree.Write("rowel-commands/nvidia-smi-q-x", smiReport)
	found, warnings := Find(sysfs.Open(tree.Root), "")
	if want := core.Gres("gpu:nvidia_a100:1,gpu:nvidia_a100_1g.5gb:1,gpu:nvidia_a100_3g.20gb:1"); warnings != nil || Gres(found) != want {
		t.Fatalf("found %s, %v; want %s", Gres(found), warnings, want)
	}
	v := NewInventory("gpu:1g.5gb:1,gpu:3g.20gb:1,gpu:a100:1", found, "")
	if got, want := describe(v), "0:a100:nvidia=GPU-0 1:3g.20gb:nvidia=MIG-aa 2:1g.5gb:nvidia=MIG-bb"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := v.Denied(v.Devices[2:]); !v.CanIsolate() || !slices.Equal(got, []string{"195:0", "508:156", "508:157"}) {
		t.Errorf("the small instance is denied %v", got)
	}
	tree.Write("rowel-commands/nvidia-smi-q-x", "<log><gpu><uuid>GPU-0</uuid><mig_mode><current_mig>Enabled</current_mig></mig_mode></gpu></log>")
	if found, _ = Find(sysfs.Open(tree.Root), ""); found[0].Fault == "" {
		t.Error("a card in MIG mode without instances is offered")
	}
}

func FuzzParseInstances(f *testing.F) {
	f.Add(smiList)
	f.Fuzz(func(t *testing.T, list string) {
		for _, in := range parseInstances(list) {
			if in.card == "" || in.uuid == "" || in.profile == "" {
				t.Errorf("incomplete instance %+v", in)
			}
		}
	})
}
