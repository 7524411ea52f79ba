package gpu

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/wire"
)

// LeftOut yields the machine's GPUs that are not offered, each with the reason. vendor is as for Find.
func (v *Inventory) LeftOut(root *sysfs.Root, vendor string) iter.Seq2[GPU, string] {
	return func(yield func(GPU, string) bool) {
		for i, g := range v.found {
			offered := slices.ContainsFunc(v.Devices, func(d *wire.Device) bool { return d.Name == "gpu" && int(d.Index) == i })
			if !offered && !yield(g, cmp.Or(g.Fault, g.Optional, "not in agent.gres")) {
				return
			}
		}
		for _, address := range root.List(pciDevices) {
			if g, reason := ignored(root, address, vendor); reason != "" && !yield(g, reason) {
				return
			}
		}
	}
}

// ignored gives a reason if a PCI device is a GPU that Find does not return.
func ignored(root *sysfs.Root, address, vendor string) (g GPU, reason string) {
	if g = cardAt(root, address); considered(g.Vendor, vendor) {
		return g, ""
	} else if g.Vendor != "" {
		return g, `requires agent.gpu_vendor = "` + g.Vendor + `"`
	}
	g.Address, g.Vendor = address, vendorOfGPU(root, address)
	if g.Vendor != "" {
		reason = "no compute driver is bound (driver: " + cmp.Or(root.Link(pciDevices, address, "driver"), "none") + ")"
	}
	return g, reason
}

// vendorOfGPU returns the vendor of a PCI device with or without a driver, or "" if it is no GPU.
func vendorOfGPU(root *sysfs.Root, address string) string {
	vendor := map[string]string{"0x10de": NVIDIA, "0x1002": AMD, "0x8086": Intel}[root.Read(pciDevices, address, "vendor")]
	class := root.Read(pciDevices, address, "class")
	isDisplay, isAccelerator := strings.HasPrefix(class, "0x03"), strings.HasPrefix(class, "0x12")
	if isDisplay || (isAccelerator && vendor == AMD) {
		return vendor
	}
	return ""
}
