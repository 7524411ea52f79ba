package gpu

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/test/testenv"
)

const smiMatrix = "\t\x1b[4mGPU0\tGPU1\tGPU2\tNIC0\tCPU Affinity\tNUMA Affinity\tGPU NUMA ID\x1b[0m\n" +
	"GPU0\t X \tNODE\tNV12\tPXB\t0-47\t0\t\tN/A\n" +
	"GPU1\tNODE\t X \tSYS\tSYS\t0-47\t0\t\tN/A\n" +
	"GPU2\tNV12\tSYS\t X \tSYS\t48-95\t1\t\tN/A\n" +
	"NIC0\tPXB\tSYS\tSYS\t X \t\t\t\t\n\nLegend:\n\n  X    = Self\n  NV#  = NVLinks\n"

func linked(tree *testenv.Tree, configured Links) (links, warnings string) {
	root := sysfs.Open(tree.Root)
	found, _ := Find(root, "")
	v := NewInventory(Gres(found), found, "")
	warnings = strings.Join(v.Link(root, configured), "\n")
	return fmt.Sprint(v.Links), warnings
}

func TestNVLinks(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	for minor := range 4 {
		tree.NVIDIA(minor, 0)
	}
	// The second card is missing from the list, so the later ones have other numbers there.
	tree.Write("rowel-commands/nvidia-smi-L", "GPU 0: A (UUID: GPU-0)\nGPU 1: A (UUID: GPU-2)\nGPU 2: A (UUID: GPU-3)")
	const want = "[[0 0 0 12] [0 0 0 0] [0 0 0 0] [12 0 0 0]]"
	for _, matrix := range []string{smiMatrix, strings.NewReplacer("\t", "    ", "\x1b[4m", "", "\n", "\r\n").Replace(smiMatrix)} {
		tree.Write("rowel-commands/nvidia-smitopo-m", matrix)
		if got, warnings := linked(tree, nil); got != want || warnings != "" {
			t.Errorf("got %s and %q from\n%s", got, warnings, matrix)
		}
	}
	if got, warnings := linked(tree, groups(4, 2)); got != fmt.Sprint(groups(4, 2)) || warnings != "" {
		t.Errorf("configured links give %s and %q", got, warnings)
	}
	if got, warnings := linked(tree, groups(2, 2)); got != want || !strings.Contains(warnings, "agent.gpu_links is not used") {
		t.Errorf("too few rows give %s and %q", got, warnings)
	}
	tree.Write("rowel-commands/nvidia-smitopo-m.error", "exit status 255")
	if _, warnings := linked(tree, nil); !strings.Contains(warnings, "exit status 255") {
		t.Errorf("a failure gives %q", warnings)
	}
}

func TestXGMILinks(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	for i, properties := range []string{
		"type 2\nweight 20\nmin_bandwidth 312\nmax_bandwidth 32000",     // the GPU itself, unused
		"type 11\nweight 15\nmin_bandwidth 50000\nmax_bandwidth 200000", // four links
		"type 11\nweight 15\nmin_bandwidth 0\nmax_bandwidth 0",          // an older kernel
		"type 11\nweight 30\nmin_bandwidth 0\nmax_bandwidth 0",          // two hops
		"type 2\nweight 40\nmin_bandwidth 312\nmax_bandwidth 32000",     // PCIe
	} {
		tree.Write(tree.PCI(fmt.Sprintf("0000:%02x:00.0", i+1), "amdgpu", 0)+"/product_name", "MI")
		tree.KFD(2+i, (i+1)<<8, 128+i, "")
		tree.Write(fmt.Sprintf("sys/class/kfd/kfd/topology/nodes/2/io_links/%d/properties", i), fmt.Sprintf("node_to %d\n%s", 2+i, properties))
	}
	tree.KFD(7, 1<<8|1, 140, "") // a second partition of the first card
	if got, _ := linked(tree, nil); !strings.HasPrefix(got, "[[0 4 1 0 0 16] ") {
		t.Errorf("got %s", got)
	}
}

func FuzzParseMatrix(f *testing.F) {
	f.Add(smiMatrix)
	f.Fuzz(func(t *testing.T, text string) {
		for pair, count := range parseMatrix(text) {
			if count < 0 || count > 255 || !strings.HasPrefix(pair[0], "GPU") {
				t.Errorf("%v has %d links", pair, count)
			}
		}
	})
}
