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

// Requested returns the total that a job requests on its minimum number of nodes. Without billing weights,
// Billing is the CPU count, as in Slurm.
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
	if t.Billing = t.CPUs; s.From().Weighted {
		t.Billing = s.From().Billing
	}
	return t
}

// Reserved is Allocated with the memory share of a job that requests no memory, which accounting leaves out.
func Reserved(j *core.Job) TRES {
	t := Allocated(j)
	for _, p := range j.Placements {
		t.MemoryMiB += p.MemoryShareMiB
	}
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

// items lists the amounts in the order of Slurm's TRES IDs. A typed resource also counts under its plain name.
func (t TRES) items() (items []core.Amount) {
	add := func(name string, count uint64) {
		if count > 0 {
			items = append(items, core.Amount{Name: name, Count: count})
		}
	}
	add("cpu", t.CPUs)
	add("mem", t.MemoryMiB)
	add("node", t.Nodes)
	add("billing", t.Billing)
	previous := ""
	for _, item := range t.Gres.Items() {
		if item.Name != previous {
			add("gres/"+item.Name, uint64(t.Gres.Count(item.Name)))
		}
		previous = item.Name
		if item.Type != "" {
			add("gres/"+item.Name+":"+item.Type, uint64(item.Count))
		}
	}
	for _, item := range t.Licenses.Items() {
		add("license/"+item.Name, uint64(item.Count))
	}
	return items
}

// BuiltInTRES has the types that every Slurm has. Their IDs count from 1.
var BuiltInTRES = []string{"cpu", "mem", "energy", "node", "billing", "fs/disk", "vmem", "pages"}

// JoinTRES returns a list such as cpu=4,gres/gpu=2,mem=8G.
func JoinTRES(items []core.Amount, units Units) string {
	pairs := make([]string, len(items))
	for i, item := range items {
		value := strconv.FormatUint(item.Count, 10)
		if item.Name == "mem" {
			value = units.Memory(item.Count)
		}
		pairs[i] = item.Name + "=" + value
	}
	return strings.Join(pairs, ",")
}

// TRESRecord is an item of a list in JSON.
type TRESRecord struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	ID    int    `json:"id"`
	Count uint64 `json:"count"`
}

// TRESRecords returns a list for JSON, never nil. The ID of a type that is not built in is 0.
func TRESRecords(items []core.Amount) []TRESRecord {
	list := []TRESRecord{}
	for _, item := range items {
		kind, name, _ := strings.Cut(item.Name, "/")
		list = append(list, TRESRecord{kind, name, 1 + slices.Index(BuiltInTRES, item.Name), item.Count})
	}
	return list
}

// Format returns the list as squeue and scontrol print it: cpu=4,mem=1G,node=1,billing=4,gres/gpu=1.
func (t TRES) Format(units Units) string { return JoinTRES(t.items(), units) }

// Sorted returns the list as sacct prints it: billing=4,cpu=4,gres/gpu=1,mem=1G,node=1.
func (t TRES) Sorted(units Units) string {
	items := t.items()
	slices.SortFunc(items, func(a, b core.Amount) int { return strings.Compare(a.Name+"=", b.Name+"=") })
	return JoinTRES(items, units)
}

// JSON returns the list as objects with type, name, id and count. It is never nil.
func (t TRES) JSON() []Object {
	list, next := []Object{}, 1001
	for _, item := range TRESRecords(t.items()) {
		if item.ID == 0 {
			item.ID = next
			next++
		}
		list = append(list, Object{"type": item.Type, "name": item.Name, "id": item.ID, "count": item.Count})
	}
	return list
}

// StepGres returns the GPUs and shards of a step.
func StepGres(s *core.Step) core.Gres {
	return core.Gres("gpu:1").Times(s.GPUs).Plus(core.Gres("shard:1").Times(s.Shards))
}

// StepTRES returns the resources of a step.
func StepTRES(s *core.Step) TRES {
	return TRES{CPUs: uint64(s.CPUs), MemoryMiB: s.MemoryMiB, Nodes: uint64(s.NodeCount), Gres: StepGres(s)}
}
