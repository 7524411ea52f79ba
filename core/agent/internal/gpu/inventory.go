package gpu

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/wire"
)

// Inventory is the generic resources that a node offers, one device for each unit.
type Inventory struct {
	Devices []*wire.Device // by name and index
	Vendors []string       // of the offered GPUs
	Links   Links          // between the GPUs
	Faulty  core.Gres      // configured GPUs that cannot compute, and are not among Devices

	found   []GPU
	awaited []GPU
	matched bool // a GPU's index is its position in found
}

// NewInventory matches offered GPUs with those that were found. If fewer were found, the offered ones are numbered
// from 0 and belong to the given vendor, or else to that of the found ones. But beside a faulty GPU, which a
// number could name, or an Awaited one, only those that are known to work are offered.
func NewInventory(offered core.Gres, found []GPU, vendor string, awaited ...GPU) *Inventory {
	hasFault := slices.ContainsFunc(found, func(g GPU) bool { return g.Fault != "" })
	v := &Inventory{found: found, awaited: awaited, matched: hasFault || len(awaited) > 0 || int(offered.Count("gpu")) <= len(found)}
	next := map[string]uint32{}
	var gpus []*wire.Device
	for _, item := range offered.Items() {
		for range item.Count {
			d := &wire.Device{Name: item.Name, Type: item.Type, Index: next[item.Name]}
			next[item.Name]++
			if v.Devices = append(v.Devices, d); item.Name == "gpu" {
				gpus = append(gpus, d)
			}
		}
	}
	var missing []*wire.Device
	if v.matched {
		missing = v.match(gpus)
	} else if vendor == "" && len(found) > 0 && !slices.ContainsFunc(found, func(g GPU) bool { return g.Vendor != AMD }) {
		vendor = AMD
	} else if vendor == "" && len(found) > 0 {
		vendor = NVIDIA
	}
	for _, d := range gpus {
		if d.Vendor = cmp.Or(d.Vendor, vendor); d.Vendor != "" && !slices.Contains(v.Vendors, d.Vendor) {
			v.Vendors = append(v.Vendors, d.Vendor)
		}
	}
	v.Devices = slices.DeleteFunc(v.Devices, func(d *wire.Device) bool {
		faulty := slices.Contains(missing, d) || v.GPU(d).Fault != ""
		if faulty {
			v.Faulty = v.Faulty.Plus(Gres([]GPU{{Type: d.Type}}))
		}
		return faulty
	})
	slices.SortStableFunc(v.Devices, func(a, b *wire.Device) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Index, b.Index))
	})
	return v
}

// match pairs devices with found GPUs, by ever weaker likeness of their types. It returns those that are left.
func (v *Inventory) match(devices []*wire.Device) []*wire.Device {
	used, pending := make([]bool, len(v.found)), slices.Clone(devices)
	order := make([]int, len(v.found))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int { // the usable first, and one partition of every card before a second
		a, b := v.found[i], v.found[j]
		return cmp.Or(cmp.Compare(a.Optional, b.Optional), cmp.Compare(a.Fault, b.Fault), cmp.Compare(a.partition, b.partition))
	})
	for _, alike := range []func(kind string, g GPU) bool{
		func(kind string, g GPU) bool { return kind != "" && kind == g.Type },
		func(kind string, g GPU) bool { return kind != "" && strings.HasSuffix(g.Type, kind) },
		func(kind string, g GPU) bool { return kind != "" && !g.MIG && strings.Contains(g.Type, kind) },
		func(_ string, g GPU) bool { return usableNVIDIA(g) },
		func(string, GPU) bool { return true },
	} {
		pending = slices.DeleteFunc(pending, func(d *wire.Device) bool {
			for _, i := range order {
				if g := v.found[i]; !used[i] && alike(d.Type, g) {
					used[i], d.Index, d.Vendor, d.NumaNodes, d.VisibleId = true, uint32(i), g.Vendor, g.NUMA, v.visibleID(i)
					return true
				}
			}
			return false
		})
	}
	return pending
}

// Link sets the links between the GPUs to the configured ones, or else detects them. It returns warnings.
func (v *Inventory) Link(root *sysfs.Root, configured Links) (warnings []string) {
	uncovered := func(d *wire.Device) bool { return d.GetName() == "gpu" && int(d.GetIndex()) >= len(configured) }
	if configured != nil && !slices.ContainsFunc(v.Devices, uncovered) {
		v.Links = configured
		return nil
	}
	if v.matched {
		v.Links, warnings = FindLinks(root, v.found)
	}
	if configured != nil {
		warnings = append(warnings, fmt.Sprintf("agent.gpu_links is not used: it has %d rows, and needs one for each of the "+
			"node's GPU numbers", len(configured)))
	}
	return warnings
}

// GPU returns the detected GPU that a device stands for, or the zero value.
func (v *Inventory) GPU(d *wire.Device) GPU {
	if !v.matched || d.GetName() != "gpu" || int(d.GetIndex()) >= len(v.found) {
		return GPU{}
	}
	return v.found[d.GetIndex()]
}

// ToolID returns the number or UUID of a GPU in the output of its vendor's tool. Unlike ROCm's runtime, amd-smi counts
// in bus order.
func (v *Inventory) ToolID(d *wire.Device) string {
	own, number := v.GPU(d), 0
	if own.Vendor != AMD {
		return cmp.Or(d.GetVisibleId(), strconv.Itoa(int(d.GetIndex())))
	}
	for _, g := range v.found {
		if g.Vendor == AMD && cmp.Or(cmp.Compare(g.Address, own.Address), cmp.Compare(g.partition, own.partition)) < 0 {
			number++
		}
	}
	return strconv.Itoa(number)
}

// NameByUUID names each GPU by its UUID, unless another has the same: ROCm's runtime rejects such a name.
func (v *Inventory) NameByUUID() {
	uses := map[string]int{}
	for _, g := range v.found {
		uses[g.UUID]++
	}
	for _, d := range v.Devices {
		if uuid := v.GPU(d).UUID; uuid != "" && uses[uuid] == 1 {
			d.VisibleId = uuid
		}
	}
}

// visibleID returns how the vendor's libraries name a GPU. CUDA's numbers are uncertain beside MIG or a faulty card.
func (v *Inventory) visibleID(index int) string {
	gpu := v.found[index]
	uncertain := func(g GPU) bool { return g.MIG || g.Vendor == NVIDIA && g.Fault != "" }
	if gpu.Vendor == NVIDIA && gpu.UUID != "" && slices.ContainsFunc(v.found, uncertain) {
		return gpu.UUID
	}
	ordinal := 0
	for _, other := range v.found[:index] {
		if other.Vendor == gpu.Vendor && other.Fault != faultExcluded {
			ordinal++
		}
	}
	return strconv.Itoa(ordinal)
}

// CanIsolate reports whether the device files of all GPUs are known.
func (v *Inventory) CanIsolate() bool {
	return v.matched && !slices.ContainsFunc(v.found, func(g GPU) bool { return len(g.Files) == 0 && g.Fault == "" })
}

// Denied returns the device files of all found and awaited GPUs, except those that these devices need.
func (v *Inventory) Denied(own []*wire.Device) (files []string) {
	var needed []string
	for _, d := range own {
		if d.GetName() == "gpu" {
			needed = append(needed, v.found[d.GetIndex()].Files...)
		}
	}
	for _, gpu := range slices.Concat(v.found, v.awaited) {
		for _, file := range gpu.Files {
			if !slices.Contains(needed, file) && !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return files
}
