package slurmfmt

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// TRES is a set of trackable resources. Zero amounts are omitted from every format.
type TRES struct {
	CPUs      uint64
	MemoryMiB uint64
	Nodes     uint64
	Billing   uint64
	Gres      core.Gres
	Licenses  core.Gres
}

// Requested returns the total that a job requests on its minimum number of nodes. Billing is the CPU count, as
// in Slurm without billing weights.
func Requested(j *core.Job) TRES {
	s, on := j.Spec, j.Spec.On()
	nodes := max(s.Nodes, 1)
	each := s.PerNode(nodes)
	t := TRES{
		CPUs: uint64(each.CPUs) * uint64(nodes), MemoryMiB: each.MemoryMiB * uint64(nodes), Nodes: uint64(nodes),
		Gres: s.Gres.Times(nodes).Plus(on.GresPerTask.Times(s.Tasks)).Plus(on.GresPerJob), Licenses: on.Licenses,
	}
	if !on.Overcommit && on.CPUsPerGPU == 0 { // PerNode rounds uneven task counts up
		t.CPUs = max(uint64(s.Tasks)*uint64(s.CPUsPerTask), uint64(on.CPUsPerNode)*uint64(nodes))
	}
	if s.MemPerCPU > 0 && on.MemPerGPU == 0 {
		t.MemoryMiB = s.MemPerCPU * t.CPUs
	}
	t.Billing = t.CPUs
	return t
}

// Allocated returns the total of a job's placements, which is empty before it starts.
func Allocated(j *core.Job) TRES {
	var t TRES
	for _, p := range j.Placements {
		t.CPUs += uint64(p.CPUs)
		t.MemoryMiB += p.MemoryMiB
		t.Nodes++
		t.Gres, t.Licenses = t.Gres.Plus(p.Gres), j.Spec.On().Licenses
	}
	if t.Billing = t.CPUs; j.PlacedBy().Weighted {
		t.Billing = j.PlacedBy().Billing
	}
	return t
}

type tresItem struct {
	kind, name string
	id         int
	count      uint64
}

// items lists the amounts in the order of Slurm's TRES IDs. A typed resource also counts under its plain name.
func (t TRES) items() []tresItem {
	items := []tresItem{
		{"cpu", "", 1, t.CPUs}, {"mem", "", 2, t.MemoryMiB}, {"node", "", 4, t.Nodes}, {"billing", "", 5, t.Billing},
	}
	id := 1000
	add := func(kind, name string, count uint32) {
		id++
		items = append(items, tresItem{kind, name, id, uint64(count)})
	}
	previous := ""
	for _, item := range t.Gres.Items() {
		if item.Name != previous {
			add("gres", item.Name, t.Gres.Count(item.Name))
		}
		if previous = item.Name; item.Type != "" {
			add("gres", item.Name+":"+item.Type, item.Count)
		}
	}
	for _, item := range t.Licenses.Items() {
		add("license", item.Name, item.Count)
	}
	return slices.DeleteFunc(items, func(item tresItem) bool { return item.count == 0 })
}

func (t TRES) pairs(units Units) []string {
	var pairs []string
	for _, item := range t.items() {
		key, value := item.kind, strconv.FormatUint(item.count, 10)
		if item.name != "" {
			key += "/" + item.name
		}
		if item.kind == "mem" {
			value = units.Memory(item.count)
		}
		pairs = append(pairs, key+"="+value)
	}
	return pairs
}

// Format returns the list as squeue and scontrol print it: cpu=4,mem=1G,node=1,billing=4,gres/gpu=1.
func (t TRES) Format(units Units) string { return strings.Join(t.pairs(units), ",") }

// Sorted returns the list as sacct prints it: billing=4,cpu=4,gres/gpu=1,mem=1G,node=1.
func (t TRES) Sorted(units Units) string {
	pairs := t.pairs(units)
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// JSON returns the list as objects with type, name, id and count. It is never nil.
func (t TRES) JSON() []Object {
	list := []Object{}
	for _, item := range t.items() {
		list = append(list, Object{"type": item.kind, "name": item.name, "id": item.id, "count": item.count})
	}
	return list
}

// StepGres returns the GPUs and shards of a step.
func StepGres(s *core.Step) core.Gres {
	return core.Gres("gpu:1").Times(s.GPUs).Plus(core.Gres("shard:1").Times(s.Shards))
}
