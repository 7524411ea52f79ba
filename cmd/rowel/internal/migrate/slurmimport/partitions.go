package slurmimport

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// noNodes is a feature that no node has: a partition with neither nodes nor a selection would have all nodes.
const noNodes = "no-nodes"

// partitionDefaults are the settings of slurm.conf that apply to partitions without their own.
type partitionDefaults struct {
	memPerCPU, memPerNode, noRootJobs, preemptMode *setting
}

// partition is a partition under conversion.
type partition struct {
	core.Partition
	at    *setting
	given settings // those of partitionFields
}

func (im *importer) convertPartitions() {
	im.convertJobRules()
	sets := im.nodeSets()
	defaults := partitionDefaults{
		im.take(im.global, "defmempercpu"), im.take(im.global, "defmempernode"),
		im.take(im.global, "disablerootjobs"), im.take(im.global, "preemptmode"),
	}
	im.keepDefaultMemory(defaults)
	preemptType := im.take(im.global, "preempttype")
	var all []*partition
	for first, line := range im.withDefaults(im.records["partitionname"]) {
		p := &partition{Partition: core.Partition{Name: first.Value}, at: first}
		if !isName(p.Name) {
			im.leaveOut(first, line, "the partition is left out: "+nameRule)
			continue
		}
		if slices.ContainsFunc(all, func(other *partition) bool { return other.Name == p.Name }) {
			im.leaveOut(first, line, "an earlier line defines the partition; this one is left out")
			continue
		}
		im.partitionNodes(p, im.take(line, "nodes"), sets)
		p.Default = im.yes(im.take(line, "default"))
		if s := im.take(line, "tresbillingweights"); s != nil {
			p.Billing = im.billing(s)
		}
		im.partitionState(p, im.take(line, "state"))
		if s := im.take(line, "topology"); s != nil { // before partitionFields, which would not check the name
			im.topologyKeys.partitions = append(im.topologyKeys.partitions, topologyKey{names: []string{p.Name}, at: s})
		}
		im.partitionFields(p, line)
		im.partitionLimits(p, line)
		im.partitionJobRules(p, line, defaults)
		im.partitionAccess(p, line, defaults)
		if mode := im.take(line, "preemptmode"); lower(preemptType) == preemptByPartition {
			p.Preempt = im.preemptMode(cmp.Or(mode, defaults.preemptMode))
		} else if mode != nil && lower(mode) != "off" {
			im.note(Unneeded, mode, "has no effect without PreemptType=%s", preemptByPartition)
		}
		s := im.take(line, "gracetime")
		if grace := im.graceTime(s); grace > 0 && lower(preemptType) == preemptByPartition {
			p.Jobs.GraceTime = &grace
		} else if grace > 0 {
			im.note(Unneeded, s, "has no effect without PreemptType=%s", preemptByPartition)
		}
		if s := im.take(line, "exclusivetopo"); im.yes(s) {
			im.topologyKeys.exclusive = append(im.topologyKeys.exclusive, topologyKey{names: []string{p.Name}, at: s})
		}
		im.partitionPower = append(im.partitionPower, im.takePowerTimes(p.Name, line))
		im.rest(line, partitionRules(), Restriction)
		all = append(all, p)
	}
	if len(all) == 0 {
		im.fail(errorIn(im.SlurmConf, "no partition: expected a PartitionName line"))
		return
	}
	im.chooseDefault(all)
	im.convertRelative(all)
	im.convertPreemption(all, preemptType, defaults.preemptMode)
	im.linkPartitions(all)
	keepOrder(all)
	for _, p := range all {
		if p.Alternate != "" && !slices.ContainsFunc(all, func(other *partition) bool { return other.Name == p.Alternate }) {
			p.Alternate = ""
			im.note(Changed, p.given["alternate"], "left out: there is no such partition")
		}
		im.spec.Partitions = append(im.spec.Partitions, p.Partition)
	}
}

// keepOrder numbers the partitions, unless listings have their order anyway.
func keepOrder(all []*partition) {
	if slices.IsSortedFunc(all, func(a, b *partition) int { return cmp.Compare(a.Name, b.Name) }) {
		return
	}
	for i, p := range all {
		p.Order = uint32(i + 1)
	}
}

func (im *importer) leaveOut(first *setting, line settings, reason string) {
	im.note(Restriction, first, "%s", reason)
	for _, s := range line {
		if s.File == first.File && s.Line >= first.Line { // not inherited
			im.note(Restriction, s, "%s", reason)
		}
	}
}

// chooseDefault keeps the last default partition, as Slurm does.
func (im *importer) chooseDefault(all []*partition) {
	var chosen *partition
	for _, p := range slices.Backward(all) {
		if p.Default && chosen != nil {
			p.Default = false
			im.note(Changed, p.at, "not the default partition: the later %s is", chosen.Name)
		} else if p.Default {
			chosen = p
		}
	}
	if chosen == nil {
		all[0].Default = true
		im.note(Changed, all[0].at, "made the default partition, because Rowel requires one")
	}
}

func (im *importer) partitionState(p *partition, s *setting) {
	if p.State = lower(s); s != nil && !inList("up down drain inactive", p.State) {
		im.invalid(s, "UP, DOWN, DRAIN or INACTIVE")
	}
}

// closePartition keeps all jobs out of a partition whose rule cannot be expressed.
func (im *importer) closePartition(p *partition, s *setting, why string) {
	p.State = core.PartitionInactive
	im.note(Restriction, s, "partition %s is imported as inactive: %s", p.Name, why)
}

func (im *importer) partitionLimits(p *partition, line settings) {
	for _, s := range []*setting{p.given["maxtime"], p.given["maxnodes"]} {
		if s != nil && strings.Trim(s.Value, "0:-") == "" {
			im.closePartition(p, s, "a limit of 0 admits no job")
		}
	}
	if p.MaxTime > 0 && p.TimeLimit > p.MaxTime {
		p.TimeLimit = 0
		im.note(Changed, p.given["defaulttime"], "exceeds MaxTime of partition %s, which is used instead", p.Name)
	}
	if p.MaxNodes > 0 && p.MinNodes > p.MaxNodes {
		p.MinNodes = 0
		im.closePartition(p, p.given["minnodes"], "MinNodes exceeds MaxNodes")
	}
	if s := im.take(line, "qos"); s != nil {
		p.QOS = im.declareQOS(lower(s), s)
		p.QOSOverrides = p.QOS != ""
	}
}

// partitionFields takes the keys that stand for one field.
func (im *importer) partitionFields(p *partition, line settings) {
	p.Tier, p.Priority, p.given = 1, 1, settings{}
	if both := im.take(line, "priority"); both != nil { // Slurm lets the old key replace the other two
		line["prioritytier"], line["priorityjobfactor"] = both, both
	}
	described := slurmattr.PartitionOf(&im.spec, &p.Partition, nil)
	for _, key := range slurmattr.PartitionKeys {
		name := strings.ToLower(key.Name)
		var read func(*setting)
		switch field := key.Of(described).(type) {
		case *bool:
			read = func(s *setting) { *field = im.yes(s) }
		case *uint32:
			read = func(s *setting) { *field = im.number(s) }
		case *core.Duration:
			read = func(s *setting) { *field = im.minutes(s) }
		case *string:
			read = func(s *setting) { *field = slurmattr.Name(s.Value) }
		default:
			continue
		}
		if s := im.take(line, name); s != nil {
			p.given[name] = s
			read(s)
		}
	}
}
