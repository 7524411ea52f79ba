package gpu

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

const (
	kfdNodes = "sys/class/kfd/kfd/topology/nodes"
	drmMajor = "226"
)

// integratedTargets are the gfx_target_version of the graphics in Ryzen CPUs.
var integratedTargets = []uint64{90002, 90009, 90012, 100303, 100305, 100306, 100307, 110003, 110500, 110501, 110502, 110503}

// withKFD replaces AMD's cards by the devices that ROCm's runtime lists: the KFD's nodes, of which a partitioned card
// has several. They fill the cards' places and then follow at the end, so that other vendors' GPUs keep their numbers.
func withKFD(root *sysfs.Root, cards []GPU) []GPU {
	devices, known := kfdDevices(root, cards)
	for _, card := range cards {
		if card.Vendor != AMD || slices.ContainsFunc(devices, func(g GPU) bool { return g.Address == card.Address }) {
			continue
		}
		if known {
			card.Fault = "not in the KFD topology, so ROCm cannot use it"
		} else if card.Type == "" {
			card.Optional = "display adapter: it has no product name, and the kernel shows no KFD topology"
		}
		devices = append(devices, card)
	}
	for i, card := range cards {
		if card.Vendor == AMD {
			cards[i], devices = devices[0], devices[1:]
		}
	}
	return append(cards, devices...)
}

// kfdDevices returns the KFD's GPUs in its order, and whether the kernel shows its topology.
func kfdDevices(root *sysfs.Root, cards []GPU) (devices []GPU, known bool) {
	nodes := root.List(kfdNodes)
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(len(a), len(b)) }) // 9 before 10
	partitions := map[string]int{}
	for _, node := range nodes {
		p := parseProperties(root.Read(kfdNodes, node, "properties"))
		if p["simd_count"] == 0 { // a CPU, or a GPU that this process's cgroup denies
			continue
		}
		gpu := kfdCard(cards, p["domain"], p["location_id"])
		gpu.kfdNode, gpu.partition = node, partitions[gpu.Address]
		partitions[gpu.Address]++
		gpu.integrated = gpu.Type == "" && (p["cpu_cores_count"] > 0 || slices.Contains(integratedTargets, p["gfx_target_version"]))
		if id := p["unique_id"]; id != 0 {
			gpu.UUID = fmt.Sprintf("GPU-%016x", id)
		}
		minor := strconv.FormatUint(p["drm_render_minor"], 10)
		if root.Read(pciDevices, gpu.Address, "drm/renderD"+minor, "dev") == "" { // a platform device has the render node
			if gpu.Files = drmFiles(root, "sys/class/drm/renderD"+minor+"/device"); gpu.Files == nil {
				gpu.Files = []string{drmMajor + ":" + minor}
			}
		}
		if gpu.NUMA == nil {
			gpu.NUMA = linkedCPUs(root, node)
		}
		devices = append(devices, gpu)
	}
	return devices, len(nodes) > 0
}

// kfdCard returns the card of a KFD node. A partition has its own number in the place of the PCI function.
func kfdCard(cards []GPU, domain, location uint64) GPU {
	var address string
	for _, function := range []uint64{location & 7, 0} {
		address = fmt.Sprintf("%04x:%02x:%02x.%d", domain, location>>8&0xff, location>>3&0x1f, function)
		if i := slices.IndexFunc(cards, func(g GPU) bool { return g.Vendor == AMD && g.Address == address }); i >= 0 {
			return cards[i]
		}
	}
	return GPU{Vendor: AMD, Address: address}
}

// linkedCPUs returns the NUMA node that a GPU is linked to. The KFD's first nodes are the NUMA nodes.
func linkedCPUs(root *sysfs.Root, node string) []uint32 {
	links := path.Join(kfdNodes, node, "io_links")
	for _, link := range root.List(links) {
		to, found := parseProperties(root.Read(links, link, "properties"))["node_to"]
		if found && parseProperties(root.Read(kfdNodes, strconv.FormatUint(to, 10), "properties"))["cpu_cores_count"] > 0 {
			return []uint32{uint32(to)}
		}
	}
	return nil
}

// parseProperties reads lines of a name and a number.
func parseProperties(text string) map[string]uint64 {
	properties := map[string]uint64{}
	for line := range strings.Lines(text) {
		name, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		if value, err := strconv.ParseUint(digits, 10, 64); err == nil {
			properties[name] = value
		}
	}
	return properties
}
