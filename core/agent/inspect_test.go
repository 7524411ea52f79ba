package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// inspected inspects a root, and checks that its capture gives the same result.
func inspected(t *testing.T, root string, cfg Config) *Inspection {
	t.Helper()
	cfg.Hardware.Root, cfg.Groups = root, GroupsOff
	first, save, err := Inspect(cfg)
	cfg.Hardware.Root = t.TempDir()
	if err := cmp.Or(err, save(cfg.Hardware.Root)); err != nil {
		t.Fatal(err)
	}
	second, _, err := Inspect(cfg)
	want, _ := json.Marshal(first)
	if got, _ := json.Marshal(second); string(got) != string(want) {
		t.Errorf("the capture gives %s, %v; want %s", got, err, want)
	}
	if save(cfg.Hardware.Root) == nil {
		t.Error("a capture was overwritten")
	}
	return first
}

func TestCaptureOfThisMachine(t *testing.T) {
	if in := inspected(t, "/", Config{}); in.CPUs == 0 || in.MemoryMiB == 0 {
		t.Errorf("got %+v", in)
	}
}

func TestUnusableNVIDIACardIsLeftOut(t *testing.T) {
	const information = "proc/driver/nvidia/gpus/0000:10:00.0/information"
	for reason, file := range map[string][2]string{
		"excluded":        {information, "GPU UUID: \t GPU-0\nGPU Excluded:\t Yes"},
		"not initialised": {information, "Model: \t\t Unknown\nGPU UUID: \t GPU-????????-????"},
		"fallen off":      {"sys/bus/pci/devices/0000:10:00.0/config", strings.Repeat("\xff", 64)},
		"not listed":      {"rowel-commands/nvidia-smi-L", "GPU 0: NVIDIA A100 (UUID: GPU-1)"},
		"MIG mode":        {"proc/driver/nvidia/capabilities/gpu0/mig/gi1/access", "DeviceFileMinor: 12"},
	} {
		tree := testenv.NewTree(t, 1, 1, 1)
		tree.NVIDIA(0, 0)
		tree.NVIDIA(1, 0)
		tree.Write(file[0], file[1])
		for gres, want := range map[core.Gres]core.Gres{
			"": "gpu:nvidia_a100:1", "gpu:1": "gpu:1", "gpu:3": "gpu:1", "gpu:a100:2,shard:8": "gpu:a100:1,shard:a100:4",
		} {
			in := inspected(t, tree.Root, Config{Capacity: core.Resources{Gres: gres}})
			if in.Gres != want || len(in.GPUs) != 1 || *in.GPUs[0].Index != 1 || in.GPUs[0].VisibleID != "GPU-1" ||
				len(in.LeftOut) != 1 || !strings.Contains(in.LeftOut[0].Reason, reason) {
				t.Errorf("%s, gres %q: got %+v", reason, gres, in)
			}
		}
	}
}

func TestIntegratedAndDriverlessGPUsAreLeftOut(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	tree.PCI("0000:05:00.0", "amdgpu", -1)
	tree.KFD(1, 0x500, 128, "gfx_target_version 100306")
	if in := inspected(t, tree.Root, Config{}); in.Gres != "gpu:1" {
		t.Errorf("the only GPU: got %+v", in)
	}
	tree.NVIDIA(0, 0)
	tree.PCI("0000:00:02.0", "i915", -1)
	tree.PCI("0000:06:00.0", "amdgpu", -1)
	dir := tree.PCI("0000:20:00.0", "vfio-pci", -1)
	tree.Write(dir+"/vendor", "0x10de")
	tree.Write(dir+"/class", "0x030200")
	in := inspected(t, tree.Root, Config{})
	if in.Gres != "gpu:nvidia_a100:1" || in.GPUs[0].VisibleID != "0" || len(in.LeftOut) != 4 {
		t.Fatalf("got %+v", in)
	}
	for i, want := range []string{"integrated", "KFD", "gpu_vendor", "vfio-pci"} {
		if !strings.Contains(in.LeftOut[i].Reason, want) {
			t.Errorf("got %q, want %s", in.LeftOut[i].Reason, want)
		}
	}
}

func TestShardsAreSpreadOverDetectedGPUs(t *testing.T) {
	tree, cfg := testenv.NewTree(t, 1, 1, 1), Config{Capacity: core.Resources{Gres: "shard:9"}}
	if s := sharesOf(t, tree, cfg); s.capacity.Shards != "" || len(s.devices.Devices) != 9 {
		t.Errorf("without GPUs: %v, %v", s.capacity, s.devices.Devices)
	}
	tree.NVIDIA(0, 0)
	tree.NVIDIA(1, 0)
	in := inspected(t, tree.Root, cfg)
	if in.Gres != "gpu:nvidia_a100:2,shard:nvidia_a100:8" || in.GPUs[1].Shards != 4 || !strings.Contains(fmt.Sprint(in.Lacks), "1 of 9 shards") {
		t.Errorf("got %+v", in)
	}
	if slices.ContainsFunc(sharesOf(t, tree, cfg).devices.Devices, func(d *wire.Device) bool { return d.Name == "shard" }) {
		t.Error("shards are devices")
	}
}

func TestNUMANodesOfCPUsAndGPUs(t *testing.T) {
	tree := testenv.NewTree(t, 2, 1, 1)
	tree.Write("sys/devices/system/node/node1/cpulist", "1\n\x00")
	tree.Write("proc/meminfo", "MemTotal: 10240 kB")
	tree.Write("sys/devices/system/node/node2/meminfo", "Node 2 MemTotal: 1024 kB") // a memory expander
	tree.Write("sys/devices/system/node/node255/meminfo", "\nNode 255 MemTotal: 3072 kB")
	tree.Write("proc/driver/nvidia/gpus/0004:05:00.0/numa_status", "Node:      255\nStatus:    online")
	if in := inspected(t, tree.Root, Config{}); in.MemoryMiB != 7 || in.GPUMemoryMiB != 3 || in.Labels[core.LabelNUMANodes] != "2" {
		t.Errorf("got %+v", in)
	}
}
