package slurmattr

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// PartitionKey describes a key of slurm.conf and scontrol.
type PartitionKey struct {
	line   int // of "scontrol show partition"; or notShown
	Name   string
	Zero   string // what is shown for a zero value; if empty, the key is left out
	Member string // its path in JSON, or for a bool its name among the flags; empty if it has no such plain form

	// Of returns the value, or nil if the key does not apply. A *bool, *uint32, *core.Duration or *string is the
	// partition's own field, which scontrol, the REST API and the import then set without further code.
	Of func(Partition) any
}

// Partition is a partition with what its keys are derived from.
type Partition struct {
	*core.Partition
	rules core.JobRules
	nodes []*core.Node
	total slurmfmt.TRES
}

// PartitionOf describes a partition that consists of nodes.
func PartitionOf(spec *core.ClusterSpec, p *core.Partition, nodes []*core.Node) Partition {
	return Partition{Partition: p, rules: spec.JobRulesOf(p), nodes: nodes, total: slurmfmt.NodesTRES(nodes)}
}

// Name returns the name that a key's value gives, or nothing for NONE.
func Name(value string) string {
	if strings.EqualFold(value, "NONE") {
		return ""
	}
	return value
}

// Value returns a key's bool, uint32, uint64, core.Duration or string, or nil.
func (p Partition) Value(key PartitionKey) any {
	switch value := key.Of(p).(type) {
	case []string:
		return strings.Join(value, ",")
	case *bool:
		return *value
	case *uint32:
		return *value
	case *core.Duration:
		return *value
	case *string:
		return *value
	default:
		return value
	}
}

// Shown returns a key's value as scontrol shows it, or nothing.
func (p Partition) Shown(key PartitionKey) string {
	value := p.Value(key)
	switch value {
	case nil:
		return ""
	case false, "", uint32(0), uint64(0), core.Duration(0):
		return key.Zero
	case true:
		return "YES"
	}
	if d, isTime := value.(core.Duration); isTime {
		return notation.Duration(time.Duration(d))
	}
	return fmt.Sprint(value)
}

// Lines returns the keys and values of each line of scontrol. No value is empty: Open OnDemand fails on one.
func (p Partition) Lines() (lines [][]any) {
	for _, key := range PartitionKeys {
		if key.line == len(lines) {
			lines = append(lines, nil)
		}
		if value := p.Shown(key); value != "" && key.line != notShown {
			lines[key.line] = append(lines[key.line], key.Name, value)
		}
	}
	return lines
}

// JSON returns the partition's record.
func (p Partition) JSON() slurmfmt.Object {
	var flags []string
	record := p.irregularJSON()
	for _, key := range PartitionKeys {
		if key.Member == "" {
			continue
		}
		value := cmp.Or[any](p.Value(key), "")
		switch v := value.(type) {
		case bool:
			if v {
				flags = append(flags, key.Member)
			}
			continue
		case core.Duration:
			value = slurmfmt.Limit(time.Duration(v))
			if v == 0 && key.Zero != unlimited {
				value = slurmfmt.Unset()
			}
		case uint32:
			if key.Zero == unlimited {
				value = slurmfmt.NumberOr(v, slurmfmt.Infinite())
			}
		}
		setMember(record, key.Member, value)
	}
	record["flags"] = flags
	return record
}

// setMember adds a value to a record, with the objects on its path.
func setMember(record slurmfmt.Object, path string, value any) {
	name, rest, nested := strings.Cut(path, "/")
	if !nested {
		record[name] = value
		return
	}
	if record[name] == nil {
		record[name] = slurmfmt.Object{}
	}
	setMember(record[name].(slurmfmt.Object), rest, value)
}

// irregularJSON has the members that are not the plain value of one key.
func (p Partition) irregularJSON() slurmfmt.Object {
	rules, standard, most := p.rules, p.rules.DefaultMemory, p.rules.MaxMemory
	overTime := slurmfmt.Unset()
	if over := p.Jobs.OverTimeLimit; over != nil && time.Duration(*over) == core.MaxTimeLimit {
		overTime = slurmfmt.Infinite()
	} else if over != nil {
		overTime = slurmfmt.Number(slurmfmt.Seconds(*over) / 60)
	}
	jobs := max(rules.Oversubscribe.Jobs, 1)
	shares, flags := jobs, []string{}
	if rules.Oversubscribe.Force {
		shares, flags = jobs|1<<15, []string{"force"}
	}
	preempt := p.Preempt
	if preempt == "" || preempt == core.PreemptOff {
		preempt = "disabled"
	}
	return slurmfmt.Object{
		"name": p.Name, "cluster": "", "node_sets": "", "select_type": []string{}, "nodes": slurmfmt.Object{"total": len(p.nodes)},
		"tres": slurmfmt.Object{"configured": p.total.Format(slurmfmt.Units{})}, "cpus": slurmfmt.Object{"task_binding": 0, "total": p.total.CPUs},
		"defaults": slurmfmt.Object{
			"memory_per_cpu": standard.PerCPU, "partition_memory_per_cpu": slurmfmt.NumberOr(standard.PerCPU, slurmfmt.Unset()),
			"partition_memory_per_node": slurmfmt.NumberOr(standard.PerNode, slurmfmt.Unset()),
		},
		"maximums": slurmfmt.Object{
			"cpus_per_socket": slurmfmt.Infinite(), "memory_per_cpu": most.PerCPU,
			"partition_memory_per_cpu": slurmfmt.NumberOr(most.PerCPU, slurmfmt.Unset()), "partition_memory_per_node": slurmfmt.Number(most.PerNode),
			"shares": shares, "oversubscribe": slurmfmt.Object{"jobs": jobs, "flags": flags}, "over_time_limit": overTime,
		},
		"timeouts": slurmfmt.Object{"resume": slurmfmt.Unset(), "suspend": slurmfmt.Unset()},
		"partition": slurmfmt.Object{
			"state":         []string{strings.ToUpper(cmp.Or(p.State, core.PartitionUp))},
			"exclusive":     slurmfmt.Exclusive(rules.GivesWholeNodes(), *rules.ExclusiveUser, *rules.ExclusiveTopology),
			"oversubscribe": strings.Replace(slurmfmt.OverSubscribe(rules), "EXCLUSIVE", "NO", 1),
		},
		"preempt_mode": []string{strings.ToUpper(preempt)},
	}
}
