package gpu

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Inventory is the generic resources that a node offers, one device for each unit.
type Inventory struct {
	Devices []*wire.Device // by name and index
	Vendors []string       // of the offered GPUs
	Faulty  core.Gres      // configured GPUs that cannot compute, and are not among Devices

	found   []GPU
	matched bool // a GPU's index is its position in found
}

// NewInventory matches offered GPUs with those that were found. If fewer were found, the offered ones are numbered
// from 0 and belong to the given vendor, or else to that of the found ones. But beside a faulty GPU, which a
// number could name, only those that are known to work are offered.
func NewInventory(offered core.Gres, found []GPU, vendor string) *Inventory {
	hasFault := slices.ContainsFunc(found, func(g GPU) bool { return g.Fault != "" })
	v := &Inventory{found: found, matched: hasFault || int(offered.Count("gpu")) <= len(found)}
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

// Denied returns the device files of all found GPUs, except those that these devices need.
func (v *Inventory) Denied(own []*wire.Device) (files []string) {
	var needed []string
	for _, d := range own {
		if d.GetName() == "gpu" {
			needed = append(needed, v.found[d.GetIndex()].Files...)
		}
	}
	for _, gpu := range v.found {
		for _, file := range gpu.Files {
			if !slices.Contains(needed, file) && !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return files
}

// Pick chooses count of the free devices: on the fullest NUMA node that has enough, or, with spread, from all NUMA
// nodes in turn. It returns fewer if fewer are free.
func Pick(free []*wire.Device, count int, spread bool) (chosen []*wire.Device) {
	var nodes [][]*wire.Device
	for _, d := range free {
		i := slices.IndexFunc(nodes, func(n []*wire.Device) bool { return slices.Equal(n[0].NumaNodes, d.NumaNodes) })
		if i < 0 {
			i, nodes = len(nodes), append(nodes, nil)
		}
		nodes[i] = append(nodes[i], d)
	}
	for count = min(count, len(free)); len(chosen) < count; {
		best, want := 0, count-len(chosen)
		for i, node := range nodes {
			if len(nodes[best]) < want || spread {
				if len(node) > len(nodes[best]) {
					best = i
				}
			} else if len(node) >= want && len(node) < len(nodes[best]) {
				best = i
			}
		}
		if spread {
			want = 1
		}
		want = min(want, len(nodes[best]))
		chosen, nodes[best] = append(chosen, nodes[best][:want]...), nodes[best][want:]
	}
	return chosen
}
