package gpu

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

const (
	nvidiaGPUs  = "proc/driver/nvidia/gpus"
	nvidiaMajor = "195" // of /dev/nvidiaN

	faultExcluded = "excluded by the driver (NVreg_ExcludedGpus)"
)

func nvidiaCard(root *sysfs.Root, address string) GPU {
	information := root.Read(nvidiaGPUs, address, "information")
	gpu := GPU{Vendor: NVIDIA, Type: typeName(field(information, "Model")), minor: field(information, "Device Minor")}
	if uuid := field(information, "GPU UUID"); !strings.Contains(uuid, "?") { // as before the card is initialised
		gpu.UUID = uuid
	}
	if gpu.minor != "" {
		gpu.Files = []string{nvidiaMajor + ":" + gpu.minor}
	}
	if field(information, "GPU Excluded") == "Yes" || field(information, "Blacklisted") == "Yes" {
		gpu.Fault = faultExcluded
	}
	return gpu
}

func usableNVIDIA(g GPU) bool { return g.Vendor == NVIDIA && g.Fault == "" }

// markUnlisted finds the cards that are bound to the driver but did not initialise. list is the output of
// "nvidia-smi -L", which counts only if it is about these cards.
func markUnlisted(cards []GPU, list string) {
	listed := func(g GPU) bool { return g.UUID != "" && strings.Contains(list, "(UUID: "+g.UUID+")") }
	answered := slices.ContainsFunc(cards, listed) || strings.HasPrefix(list, "No devices")
	initialised := slices.ContainsFunc(cards, func(g GPU) bool { return usableNVIDIA(g) && g.UUID != "" })
	for i, card := range cards {
		switch {
		case !usableNVIDIA(card):
		case answered && !listed(card):
			cards[i].Fault = "not listed by nvidia-smi: see the kernel log"
		case initialised && card.UUID == "":
			cards[i].Fault = "not initialised by the driver: see the kernel log"
		}
	}
}

// MemoryNodes returns the NUMA nodes that consist of GPU memory, as on POWER9 and Grace Hopper.
func MemoryNodes(root *sysfs.Root) (nodes []uint64) {
	for _, address := range root.List(nvidiaGPUs) {
		node, err := strconv.ParseUint(field(root.Read(nvidiaGPUs, address, "numa_status"), "Node"), 10, 32) // -1: none
		if err == nil && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
