// Package gpu finds a node's GPUs and MIG instances, and matches them with the generic resources that it offers.
package gpu

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

// Vendors of GPUs.
const (
	NVIDIA = "nvidia"
	AMD    = "amd"
	Intel  = "intel"
)

const pciDevices = "sys/bus/pci/devices"

// GPU is a whole card, a partition of an AMD card or a MIG instance.
type GPU struct {
	Vendor  string
	Type    string // as a generic resource; empty: unknown
	Address string // of its card on the PCI bus
	UUID    string // empty: unknown; the partitions of an AMD card may share one
	MIG     bool
	NUMA    []uint32 // empty: unknown
	Files   []string // MAJOR:MINOR of the character devices that give access to it

	Fault    string // why it cannot compute; empty: it can
	Optional string // why it is offered only if the configuration asks for it

	minor      string // of NVIDIA's card
	smiName    string // of NVIDIA's card in the matrix of nvidia-smi; empty: not listed
	kfdNode    string // of AMD's GPU
	partition  int    // within AMD's card
	integrated bool
}

// Find returns the GPUs by their numbers on the node, and warnings. Those that are not to be offered keep their places,
// so that a fault renumbers no other. A vendor restricts the search; Intel's GPUs, mostly integrated, require it.
func Find(root *sysfs.Root, vendor string) (gpus []GPU, warnings []string) {
	if gpus = scan(root, vendor); slices.ContainsFunc(gpus, usableNVIDIA) {
		list, err := root.Run("nvidia-smi", "-L") // with a lost GPU it fails, but lists the others
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("NVIDIA GPUs are not fully checked: %v", err))
		}
		gpus = scan(root, vendor) // nvidia-smi has initialised the cards
		markUnlisted(gpus, list)
		nameAsListed(gpus, list)
		gpus = expandMIG(root, gpus, list)
	}
	discrete := slices.ContainsFunc(gpus, func(g GPU) bool { return !g.integrated })
	for i, g := range gpus {
		if g.integrated && discrete {
			gpus[i].Optional = "integrated graphics beside a discrete GPU"
		}
		if g.Fault != "" {
			warnings = append(warnings, fmt.Sprintf("GPU %s is not offered: %s", g.Address, g.Fault))
		}
	}
	if slices.ContainsFunc(gpus, func(g GPU) bool { return g.Vendor == AMD && g.Optional == "" }) && root.List(kfdNodes) == nil {
		warnings = append(warnings, "AMD GPUs are unchecked and numbered in bus order: /"+kfdNodes+" is missing, and ROCm requires it")
	}
	return gpus, slices.Compact(warnings)
}

// CountCards returns the number of cards in which the kernel shows no fault. It runs no program.
func CountCards(root *sysfs.Root, vendor string) int {
	gpus := scan(root, vendor)
	markUnlisted(gpus, "")
	return len(slices.DeleteFunc(gpus, func(g GPU) bool { return g.Fault != "" || g.partition > 0 }))
}

func scan(root *sysfs.Root, vendor string) (gpus []GPU) {
	for _, address := range root.List(pciDevices) {
		if card := cardAt(root, address); considered(card.Vendor, vendor) {
			// A device that does not answer reads as all ones. So do the first four bytes of a virtual function.
			if root.Head(16, pciDevices, address, "config") == strings.Repeat("\xff", 16) {
				card.Fault = "fallen off the PCI bus"
			}
			gpus = append(gpus, card)
		}
	}
	if considered(AMD, vendor) {
		return withKFD(root, gpus)
	}
	return gpus
}

func considered(vendor, configured string) bool {
	return vendor != "" && (vendor == configured || configured == "" && vendor != Intel)
}

// cardAt describes a PCI device. It has no vendor unless a GPU's compute driver is bound to it.
func cardAt(root *sysfs.Root, address string) (gpu GPU) {
	dir := filepath.Join(pciDevices, address)
	switch root.Link(dir, "driver") {
	case "nvidia":
		gpu = nvidiaCard(root, address)
	case "amdgpu": // only data centre cards have a product name
		gpu = GPU{Vendor: AMD, Type: typeName(root.Read(dir, "product_name")), Files: drmFiles(root, dir)}
	case "i915", "xe":
		gpu = GPU{Vendor: Intel, Files: drmFiles(root, dir)}
	default:
		return gpu
	}
	if node, err := strconv.ParseUint(root.Read(dir, "numa_node"), 10, 32); err == nil { // -1: unknown
		gpu.NUMA = []uint32{uint32(node)}
	}
	gpu.Address = address
	return gpu
}

// drmFiles returns the device numbers of a device's /dev/dri/cardN and /dev/dri/renderDN.
func drmFiles(root *sysfs.Root, dir string) (files []string) {
	for _, node := range root.List(dir, "drm") {
		if number := root.Read(dir, "drm", node, "dev"); number != "" {
			files = append(files, number)
		}
	}
	return files
}

// field returns the value of a "Name: value" line.
func field(text, name string) string {
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(line, name+":"); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// typeName writes a model as Slurm's detection does: "NVIDIA A100-SXM4-40GB" is nvidia_a100-sxm4-40gb.
func typeName(model string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '-', r == '.':
			return r
		}
		return '_'
	}, strings.ToLower(model))
}

// Gres counts the GPUs that are offered by default, by type.
func Gres(gpus []GPU) (gres core.Gres) {
	for _, gpu := range gpus {
		if one, err := core.ParseGres(strings.TrimSuffix("gpu:"+gpu.Type, ":") + ":1"); err == nil && gpu.Fault+gpu.Optional == "" {
			gres = gres.Plus(one)
		}
	}
	return gres
}
