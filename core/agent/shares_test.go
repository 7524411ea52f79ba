package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

func TestPickCPUsLeavesLargeRunsWhole(t *testing.T) {
	t.Parallel()
	all := []uint32{0, 4, 1, 5, 2, 6, 3, 7} // hyper-threads beside each other
	tests := []struct {
		name  string
		taken []uint32
		count int
		want  []uint32
	}{
		{"all free", nil, 2, []uint32{0, 4}},
		{"the smallest run that is long enough", []uint32{5}, 2, []uint32{0, 4}},
		{"no run is long enough", []uint32{4, 5, 6}, 3, []uint32{0, 1, 2}},
		{"too few", []uint32{0, 4, 1, 5, 2, 6}, 3, nil},
		{"all of them", nil, 8, all},
	}
	for _, test := range tests {
		taken := map[uint32]bool{}
		for _, cpu := range test.taken {
			taken[cpu] = true
		}
		if diff := cmp.Diff(test.want, pickCPUs(all, taken, test.count)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestJobsShareNoCPUAndNoDevice(t *testing.T) {
	t.Parallel()
	s := &shares{cpus: []uint32{0, 1, 2, 3}, devices: devicesOf("gpu:a100:2,gpu:v100:1,nic:1"), held: map[spool.Attempt]*wire.Share{}}
	first, second, third := spool.Attempt{Job: 1, Number: 1}, spool.Attempt{Job: 2, Number: 1}, spool.Attempt{Job: 3, Number: 1}
	gpu := func(kind string, index uint32) *wire.Device {
		return &wire.Device{Name: "gpu", Type: kind, Index: index}
	}
	want := func(got *wire.Share, cpus []uint32, devices ...*wire.Device) {
		t.Helper()
		if diff := cmp.Diff(&wire.Share{Cpus: cpus, Devices: devices, HidesGpus: true}, got, protocmp.Transform()); diff != "" {
			t.Errorf("share (-want +got):\n%s", diff)
		}
	}
	s.keep(first, &wire.Share{Cpus: []uint32{0}, Devices: []*wire.Device{gpu("a100", 0)}}) // of an earlier agent
	want(s.take(second, core.Resources{CPUs: 2, Gres: "gpu:a100:1,gpu:v100:1"}), []uint32{1, 2}, gpu("a100", 1), gpu("v100", 2))
	s.release(first)
	want(s.take(third, core.Resources{CPUs: 1, Gres: "gpu:a100:1"}), []uint32{0}, gpu("a100", 0))
}

func TestFindGPUsAsSysfsShowsThem(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	write := func(path, text string) {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for place, driver := range map[string]string{
		"0000:00:02.0": "virtio-pci", "0000:41:00.0": "nvidia", "0000:81:00.0": "nvidia", "0000:c1:00.0": "amdgpu",
	} {
		write("sys/bus/pci/devices/"+place+"/vendor", "")
		if err := os.Symlink("../../../bus/pci/drivers/"+driver, filepath.Join(root, "sys/bus/pci/devices", place, "driver")); err != nil {
			t.Fatal(err)
		}
	}
	write("proc/driver/nvidia/gpus/0000:41:00.0/information", "Model: \t\t NVIDIA A100-SXM4-40GB\nIRQ:   \t\t 90\n")
	write("sys/bus/pci/devices/0000:c1:00.0/product_name", "AMD Instinct MI210\n")
	if got, want := gresOf(findGPUs(root)), core.Gres("gpu:1,gpu:amd_instinct_mi210:1,gpu:nvidia_a100-sxm4-40gb:1"); got != want {
		t.Errorf("found %s, want %s", got, want)
	}
}
