package slurmrest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// partitionMemory has the members for memory. Those of one group replace each other.
var partitionMemory = []mapping{
	{path: "defaults/memory_per_cpu", key: "DefMemPerCPU"},
	{path: "defaults/partition_memory_per_cpu", key: "DefMemPerCPU"},
	{path: "defaults/partition_memory_per_node", key: "DefMemPerNode"},
	{path: "maximums/memory_per_cpu", key: "MaxMemPerCPU"},
	{path: "maximums/partition_memory_per_cpu", key: "MaxMemPerCPU"},
	{path: "maximums/partition_memory_per_node", key: "MaxMemPerNode"},
}

// partitionMembers returns the members that stand for one of scontrol's keys, and its key for each of Slurm's flags.
func partitionMembers() (members []attribute, flags map[string]string) {
	flags = map[string]string{"NO_ROOT": "DisableRootJobs", "EXCLUSIVE_USER": "ExclusiveUser", "EXC_USER": "ExclusiveUser"} // only in requests
	blank := slurmattr.PartitionOf(&core.ClusterSpec{}, &core.Partition{}, nil)
	for _, key := range slurmattr.PartitionKeys {
		if key.Member == "" {
			continue
		}
		switch blank.Value(key).(type) {
		case bool:
			flags[key.Member] = key.Name
		case string:
			members = append(members, attributes(text, mapping{path: key.Member, key: key.Name})...)
		default:
			members = append(members, attributes(bound, mapping{path: key.Member, key: key.Name})...)
		}
	}
	return members, flags
}

func partitionForm() form {
	members, _ := partitionMembers()
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "name"},
				mapping{path: "partition/oversubscribe"},
				mapping{path: "partition/exclusive"},
			), members,
			attributes(bound, mapping{path: "maximums/over_time_limit", key: "OverTimeLimit"}),
			attributes(number,
				mapping{path: "maximums/shares"},
				mapping{path: "maximums/oversubscribe/jobs"},
			),
			attributes(flagSet,
				mapping{path: "partition/state", key: "State"},
				mapping{path: "flags"},
				mapping{path: "preempt_mode"},
				mapping{path: "maximums/oversubscribe/flags"},
			),
			attributes(scalar(memory.schema, parsePartitionMemory), partitionMemory...),
		),
		lacks:    "node_sets select_type cpus/task_binding maximums/cpus_per_socket timeouts suspend_time",
		readOnly: "cluster cpus/total nodes/total tres/configured", marker: "cpus/total",
	}
}

// parsePartitionMemory returns MiB, without the highest bit, by which Slurm marks an amount per CPU.
func parsePartitionMemory(s string) (string, error) {
	if s == infinite {
		return "0", nil
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && n < -1 {
		return strconv.FormatUint(uint64(n)&^(1<<63), 10), nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil {
		return strconv.FormatUint(n&^(1<<63), 10), nil
	}
	return parseMemory(s)
}

func postPartitions(c *call) (any, error) {
	lists, err := c.readRecords("partitions")
	if err != nil {
		return nil, err
	}
	existing, err := scontrol.Partitions(c.Context(), c.client, "", c.now)
	if err != nil {
		return nil, err
	}
	current, err := c.shown("partition_info", slices.Values(existing), ownName)
	if err != nil {
		return nil, err
	}
	changes, err := c.changesOf("partitions", lists["partitions"], current, partitionForm(), (*posted).partition, slurmerr.InvalidPartition)
	if err != nil {
		return nil, err
	}
	// A new default comes before the change that takes the flag from the old one.
	loses := func(c scontrol.Change) bool {
		return slices.Contains(c.Assignments, scontrol.Assign("Default", "", "NO"))
	}
	changes = slices.Concat(slices.DeleteFunc(slices.Clone(changes), loses),
		slices.DeleteFunc(changes, func(c scontrol.Change) bool { return !loses(c) }))
	return nil, c.control(func(e *scontrol.Editor) error { return e.SetPartitions(c.Context(), changes...) })
}

func (p *posted) partition() (list []scontrol.Assignment, _ error) {
	set := func(key, value string) { list = append(list, scontrol.Assign(key, "", value)) }
	p.eachChange(func(a attribute, value string) {
		switch {
		case !strings.Contains(a.name, "memory") || value != "0":
			set(a.key, value)
		case p.current.number(a.name) > 0: // first, because it also clears the other form
			list = slices.Insert(list, 0, scontrol.Assign(a.key, "", value))
		}
	})
	if p.changed.has("preempt_mode") {
		mode := p.changed.text("preempt_mode")
		if mode == "" || isListed(mode, "DISABLED CLUSTER_GLOBAL") {
			mode = "OFF"
		}
		set("PreemptMode", mode)
	}
	added, removed := p.difference("flags")
	for i := 0; p.whole && i < len(removed); i++ {
		added = append(added, removed[i]+"_CLEAR")
	}
	_, partitionFlags := partitionMembers()
	for _, flag := range added {
		name, clears := strings.CutSuffix(flag, "_CLEAR")
		if partitionFlags[name] == "" {
			return nil, invalidf("invalid field flags: %.80q is not supported: use DEFAULT, HIDDEN, NO_ROOT, ROOT_ONLY or REQ_RESV", flag)
		}
		set(partitionFlags[name], map[bool]string{false: "YES", true: "NO"}[clears])
	}
	sharing := p.oversubscribe()
	if exclusive := strings.ToUpper(p.changed.text("partition/exclusive")); exclusive != "" {
		if !isListed(exclusive, "NO NODE USER TOPO") {
			return nil, invalidf("invalid field partition/exclusive: %.80q is not supported: use NO, NODE, USER or TOPO", exclusive)
		}
		set("ExclusiveUser", map[bool]string{false: "NO", true: "YES"}[exclusive == "USER"])
		set("ExclusiveTopo", map[bool]string{false: "NO", true: "YES"}[exclusive == "TOPO"])
		if exclusive == "NODE" {
			sharing = "EXCLUSIVE"
		} else if sharing == "" && p.current.text("partition/exclusive") == "NODE" {
			sharing = "NO"
		}
	}
	if sharing != "" {
		set("OverSubscribe", sharing)
	}
	return list, nil
}

// oversubscribe returns scontrol's value from whichever of Slurm's three forms has changed, or "".
func (p *posted) oversubscribe() string {
	const jobsPath, flagsPath, forceBit = "maximums/oversubscribe/jobs", "maximums/oversubscribe/flags", 1 << 15
	latest := maps.Clone(p.current)
	maps.Copy(latest, p.changed)
	jobs, force := latest.number(jobsPath), slices.Contains(latest[flagsPath], "FORCE")
	switch {
	case p.changed.text("partition/oversubscribe") != "":
		return p.changed.text("partition/oversubscribe")
	case p.changed.has(jobsPath), p.changed.has(flagsPath) && latest.has(jobsPath):
	case p.changed.has("maximums/shares"):
		shares := p.changed.number("maximums/shares")
		jobs, force = shares&^forceBit, shares&forceBit != 0
	default:
		return ""
	}
	switch {
	case jobs == 0:
		return "EXCLUSIVE"
	case force:
		return fmt.Sprint("FORCE:", jobs)
	case jobs == 1:
		return "NO"
	}
	return fmt.Sprint("YES:", jobs)
}
