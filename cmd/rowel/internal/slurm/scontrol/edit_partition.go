package scontrol

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// noNodes selects no node. A partition without nodes and selector would have all.
const noNodes = "no-nodes"

func (v *inventory) findPartition(name string) (int, error) {
	at := slices.IndexFunc(v.spec.Partitions, func(p core.Partition) bool { return p.Name == name })
	if at < 0 {
		return at, refusal(slurmerr.InvalidPartition, "%w", core.Refuse(core.NotFound, "partition_unknown", name))
	}
	return at, nil
}

func (s *session) setPartition(name string, list []assignment, creates bool) error {
	if len(list) == 0 && !creates {
		return usagef("no changes specified: give a key such as State=UP")
	}
	if !creates && len(list) == 1 && list[0].key == "state" && !strings.Contains(name+list[0].value, "-") {
		return s.native("partition", "state", strings.ToLower(list[0].value), name) // which works at every feature level
	}
	return s.edit(func(e *Editor) error { return e.SetPartitions(s.ctx(), Change{name, list, creates}) })
}

// SetPartitions makes all of the changes, or none.
func (e *Editor) SetPartitions(ctx context.Context, changes ...Change) error {
	users, err := e.resolveUsers(ctx, changes)
	if err != nil {
		return err
	}
	return e.editSpec(ctx, func(v *inventory) error {
		v.userNames = users
		for _, c := range changes {
			if err := v.setPartition(c); err != nil {
				return err
			}
		}
		return nil
	})
}

func (v *inventory) setPartition(c Change) error {
	at, err := v.findPartition(c.Name)
	if c.Creates && err == nil {
		return refusal(slurmerr.InvalidPartition, "partition %s already exists; use update", c.Name)
	} else if c.Creates {
		// Slurm's default rank is 1 and a specification's is 0. Either way, a new partition outranks none.
		usual := v.rules.Default()
		at = len(v.spec.Partitions)
		v.spec.Partitions = append(v.spec.Partitions,
			core.Partition{Name: c.Name, Select: noNodes, Tier: min(usual.Tier, 1), Priority: min(usual.Priority, 1)})
	} else if err != nil {
		return err
	}
	return assign(v.allPartitionSetters(&v.spec.Partitions[at]), c.Assignments)
}

// DeletePartition refuses the default partition.
func (e *Editor) DeletePartition(ctx context.Context, name string) error {
	return e.editSpec(ctx, func(v *inventory) error {
		at, err := v.findPartition(name)
		if err != nil {
			return err
		}
		if v.spec.Partitions[at].Default {
			return core.Errorf(core.Conflict, "cannot delete the default partition %s: give another one Default=YES first", name)
		}
		v.spec.Partitions = slices.Delete(v.spec.Partitions, at, at+1)
		return nil
	})
}

// allPartitionSetters adds the keys that stand for one field to those with rules of their own.
func (v *inventory) allPartitionSetters(p *core.Partition) []setter {
	all, described := v.partitionSetters(p), slurmattr.PartitionOf(v.spec, p, nil)
	for _, key := range slurmattr.PartitionKeys {
		s, at := setter{key: key.Name}, len(all)
		switch field := key.Of(described).(type) {
		case *bool:
			s.set = parsed(field, parseYesNo)
		case *uint32:
			s.set = parsed(field, parseCount)
		case *core.Duration:
			s.set = parsed(field, parseMinutes)
		case *string:
			s.set = parsed(field, func(text string) (string, error) { return slurmattr.Name(text), nil })
		default:
			continue
		}
		if key.Name == "MaxTime" || key.Name == "ReqResv" { // M and R abbreviate these
			at = 0
		}
		all = slices.Insert(all, at, s)
	}
	return all
}

func (v *inventory) partitionSetters(p *core.Partition) []setter {
	standard, most := &p.Jobs.DefaultMemory, &p.Jobs.MaxMemory
	memory := func(rule *core.MemoryRule, field *uint64) func(assignment) error {
		return func(a assignment) error { // the forms replace each other
			if *rule = (core.MemoryRule{PerGPU: rule.PerGPU}); rule == standard {
				p.MemPerCPU = 0
			}
			return parsed(field, parseMemory)(a)
		}
	}
	sharing := func(a assignment) error { return setOversubscribe(&p.Jobs, a.value) }
	return append([]setter{
		{"State", parsed(&p.State, choice("up down drain inactive"))},
		{"Nodes", func(a assignment) error { return v.setPartitionNodes(p, a) }},
		{"Default", func(a assignment) error { return v.setDefault(p, a.value) }},
		{"AllowAccounts", allowList(&p.Allow.Accounts, v.foldAccount)},
		{"AllowGroups", allowList(&p.Allow.Groups, nil)},
		{"AllowQOS", allowList(&p.Allow.QOS, v.foldQOS)},
		{"AllowUsers", allowList(&p.Allow.Users, v.foldUser)},
		{"DenyAccounts", nameList(&p.Deny.Accounts, v.foldAccount)},
		{"DenyGroups", nameList(&p.Deny.Groups, nil)},
		{"DenyQOS", nameList(&p.Deny.QOS, v.foldQOS)},
		{"DenyUsers", nameList(&p.Deny.Users, v.foldUser)},
		{"QOS", func(a assignment) error {
			p.QOS, p.QOSOverrides = a.sign+a.text(), a.text() != ""
			v.foldQOS(&p.QOS)
			return nil
		}},
		{"Priority", func(a assignment) error {
			return cmp.Or(parsed(&p.Tier, parseCount)(a), parsed(&p.Priority, parseCount)(a))
		}},
		{"PreemptMode", parsed(&p.Preempt, choice("off cancel requeue suspend"))},
		{"DefMemPerCPU", memory(standard, &p.MemPerCPU)},
		{"DefMemPerNode", memory(standard, &standard.PerNode)},
		{"MaxMemPerCPU", memory(most, &most.PerCPU)},
		{"MaxMemPerNode", memory(most, &most.PerNode)},
		{"JobDefaults", func(a assignment) error {
			p.Jobs.CPUsPerGPU, standard.PerGPU = 0, 0
			list, err := parseAssignments(a.items())
			return cmp.Or(err, assign([]setter{
				{"DefCpuPerGPU", parsed(&p.Jobs.CPUsPerGPU, parseCount)}, {"DefMemPerGPU", parsed(&standard.PerGPU, parseMemory)},
			}, list))
		}},
		{"OverSubscribe", sharing},
		{"Shared", sharing},
		{"TRESBillingWeights", parsed(&p.Billing, parseBilling)},
	}, v.partitionOptions(p)...)
}

// allowList is nameList for a list that admits everyone if it is empty.
func allowList(field *[]string, fold func(*string)) func(assignment) error {
	return func(a assignment) error {
		if strings.EqualFold(a.value, "ALL") {
			a.value = ""
		}
		wasOpen := len(*field) == 0
		err := nameList(field, fold)(a)
		if a.sign != "" && (wasOpen || len(*field) == 0) {
			return errors.New("+= and -= cannot change it from or to ALL: give the whole list")
		}
		return err
	}
}

func (v *inventory) setPartitionNodes(p *core.Partition, a assignment) error {
	if strings.EqualFold(a.value, core.AllNodes) {
		p.Nodes, p.Select = "", ""
		return nil
	}
	listed, _ := core.ExpandHosts(p.Nodes) // the controller has validated it
	names, err := v.changedHosts(append(listed, nodeNames(v.partition(p.Name))...), a)
	if p.Nodes, p.Select = foldHosts(names), ""; len(names) == 0 {
		p.Select = noNodes
	}
	return err
}

// changedHosts applies Nodes=a, Nodes+=a, Nodes-=a or Nodes=+a,-b to a list.
func (v *inventory) changedHosts(list []string, a assignment) ([]string, error) {
	for part := range strings.SplitSeq(strings.NewReplacer(",+", " +", ",-", " -").Replace(a.value), " ") {
		a.value, a.sign = part, strings.TrimSuffix(part, strings.TrimLeft(part, "+-"))
		names, err := v.hosts(a.text())
		if err != nil {
			return nil, err
		}
		list = a.changed(list, names)
	}
	return list, nil
}

func foldHosts(names []string) string {
	return core.FoldHosts(slices.Compact(slices.SortedFunc(slices.Values(names), core.CompareHosts)))
}

func (v *inventory) setDefault(p *core.Partition, value string) error {
	answer, err := choice("yes no")(value)
	if answer == "no" && p.Default {
		return errors.New("a cluster needs a default partition: give another one Default=YES")
	}
	for i := 0; i < len(v.spec.Partitions) && answer == "yes"; i++ {
		v.spec.Partitions[i].Default = v.spec.Partitions[i].Name == p.Name
	}
	return err
}

func setOversubscribe(rules *core.JobRules, value string) error {
	const usualJobs = "4"
	word, count, _ := strings.Cut(value, ":")
	mode, err := choice("no exclusive yes force")(word)
	jobs, invalid := parseCount(cmp.Or(count, usualJobs))
	rules.WholeNodes, rules.Oversubscribe = nil, core.Oversubscribe{}
	switch mode {
	case "exclusive":
		rules.WholeNodes = new(true)
	case "yes", "force":
		rules.Oversubscribe = core.Oversubscribe{Jobs: jobs, Force: mode == "force"}
	}
	return cmp.Or(err, invalid)
}

func parseBilling(text string) (core.Billing, error) {
	weights, others, valid := slurmconf.ParseBilling(command.SplitList(text))
	if !valid || len(others) > 0 {
		return weights, errors.New("use a list such as CPU=1.0,Mem=0.25G,GRES/gpu=2.0,GRES/shard=0.5; Rowel bills nothing else")
	}
	return weights, nil
}
