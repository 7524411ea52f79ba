// Package gpu finds a node's GPUs and MIG instances, and matches them with the generic resources that it offers.
package gpu

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Vendors of GPUs.
const (
	NVIDIA = "nvidia"
	AMD    = "amd"
	Intel  = "intel"
)

// GPU is a whole card or a MIG instance.
type GPU struct {
	Vendor string
	Type   string // as a generic resource; empty: unknown
	UUID   string // of NVIDIA's
	MIG    bool
	NUMA   []uint32 // empty: unknown
	Files  []string // MAJOR:MINOR of the character devices that give access to it

	minor string // of NVIDIA's card
}

// Find returns the Cards, with MIG instances in the place of divided ones. If it cannot list the instances, it returns
// the whole cards together with the error.
func Find(root, vendor string) ([]GPU, error) { return expandMIG(root, Cards(root, vendor), nvidiaSMI) }

// Cards returns the GPUs in PCI bus order, as CUDA_DEVICE_ORDER=PCI_BUS_ID numbers them. root is the directory that
// contains sys and proc. A vendor restricts the search; Intel's GPUs, which are mostly integrated, require it.
func Cards(root, vendor string) (gpus []GPU) {
	bus := filepath.Join(root, "sys/bus/pci/devices")
	addresses, _ := os.ReadDir(bus)
	for _, address := range addresses {
		dir := filepath.Join(bus, address.Name())
		driver, _ := os.Readlink(filepath.Join(dir, "driver"))
		var gpu GPU
		switch filepath.Base(driver) {
		case "nvidia":
			gpu = nvidiaCard(root, address.Name())
		case "amdgpu": // only data centre cards have a product name
			gpu = GPU{Vendor: AMD, Type: typeName(read(dir, "product_name")), Files: drmFiles(dir)}
		case "i915", "xe":
			gpu = GPU{Vendor: Intel, Files: drmFiles(dir)}
		default:
			continue
		}
		if node, err := strconv.ParseUint(read(dir, "numa_node"), 10, 32); err == nil { // -1: unknown
			gpu.NUMA = []uint32{uint32(node)}
		}
		if gpu.Vendor == vendor || vendor == "" && gpu.Vendor != Intel {
			gpus = append(gpus, gpu)
		}
	}
	return gpus
}

// nvidiaMajor is the fixed major number of /dev/nvidiaN.
const nvidiaMajor = "195"

func nvidiaCard(root, address string) GPU {
	information := read(root, "proc/driver/nvidia/gpus", address, "information")
	gpu := GPU{
		Vendor: NVIDIA, Type: typeName(field(information, "Model")),
		UUID: field(information, "GPU UUID"), minor: field(information, "Device Minor"),
	}
	if gpu.minor != "" {
		gpu.Files = []string{nvidiaMajor + ":" + gpu.minor}
	}
	return gpu
}

// drmFiles returns the device numbers of a PCI device's /dev/dri/cardN and /dev/dri/renderDN.
func drmFiles(dir string) (files []string) {
	nodes, _ := os.ReadDir(filepath.Join(dir, "drm"))
	for _, node := range nodes {
		if number := read(dir, "drm", node.Name(), "dev"); number != "" {
			files = append(files, number)
		}
	}
	return files
}

func read(path ...string) string {
	text, _ := os.ReadFile(filepath.Join(path...))
	return strings.TrimSpace(string(text))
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

// Gres counts GPUs by type.
func Gres(gpus []GPU) (gres core.Gres) {
	for _, gpu := range gpus {
		if one, err := core.ParseGres(strings.TrimSuffix("gpu:"+gpu.Type, ":")); err == nil {
			gres = gres.Plus(one)
		}
	}
	return gres
}
