// Limits is an admission rule that sets maximum and default requests for jobs, site-wide or per partition.
package main

import (
	_ "embed"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// amounts holds a value for each key of "max" or "default".
type amounts struct{ nodes, cpus, memory, seconds, elements uint64 }

// bounds holds a partition's settings. A maximum that is not set is the largest number; a default, 0.
type bounds struct{ max, standard amounts }

// The settings of the cluster, and of the partitions that have their own.
var (
	cluster    bounds
	partitions map[string]*bounds
)

var rule = sdk.Admission{
	Info: sdk.Info{
		Name: "limits", Version: "0.2.4", ConfigSchema: schema,
		Description: "Enforces per-job resource limits and sets defaults.",
	},
	Inputs:    []string{abi.InputBrief},
	Configure: configure, OnFailure: abi.OnFailureAllow, Judge: judge,
}

func init() { sdk.Register(rule) }

func main() {}

func configure(v json.Value) error {
	const none = math.MaxUint64
	cluster, partitions = readBounds(v, bounds{max: amounts{none, none, none, none, none}}), map[string]*bounds{}
	if err := cluster.check(""); err != nil {
		return err
	}
	for _, name := range v.Get("partitions").Keys() {
		partitions[name] = new(readBounds(v.Get("partitions").Get(name), cluster))
		if err := partitions[name].check(name); err != nil {
			return err
		}
	}
	return nil
}

func readBounds(v json.Value, inherited bounds) bounds {
	return bounds{readAmounts(v.Get("max"), inherited.max), readAmounts(v.Get("default"), inherited.standard)}
}

func readAmounts(v json.Value, inherited amounts) amounts {
	return amounts{
		nodes: v.Get("nodes").Uint(inherited.nodes), cpus: v.Get("cpus").Uint(inherited.cpus),
		memory: v.Get("mem_mib").Uint(inherited.memory), seconds: v.Get("time_seconds").Uint(inherited.seconds),
		elements: v.Get("array_elements").Uint(inherited.elements),
	}
}

func (b *bounds) check(partition string) error {
	above := func(key string, given, most uint64) error {
		return errors.New(within(partition) + " the default " + key + " is " + text(given) + ", above the maximum of " + text(most))
	}
	switch {
	case b.standard.memory > b.max.memory:
		return above("mem_mib", b.standard.memory, b.max.memory)
	case b.standard.seconds > b.max.seconds:
		return above("time_seconds", b.standard.seconds, b.max.seconds)
	}
	return nil
}

func judge(r *abi.AdmissionRequest) abi.AdmissionAnswer {
	job := &r.Job
	b := partitions[job.Partition]
	if b == nil {
		b = &cluster
	}
	set, note := b.defaults(job)
	if refused := b.excess(job); refused != "" {
		return sdk.Reject(refused)
	}
	return sdk.Amend(set, note)
}

// defaults fills in what the job does not ask for: the default, or the most where there is
// none, because to ask for nothing is to ask for no limit.
func (b *bounds) defaults(job *abi.Submission) (set abi.Amendment, note string) {
	var given []string
	partitionDecides := b.standard.seconds == 0 && job.TimeLimitSeconds() > 0 && job.TimeLimitSeconds() <= b.max.seconds
	if seconds := absent(b.standard.seconds, b.max.seconds); job.TimeSeconds == 0 && seconds > 0 && !partitionDecides {
		job.TimeSeconds, set.TimeSeconds = seconds, &seconds
		given = append(given, text(seconds)+" seconds of run time")
	}
	standard := b.standard.memory
	if job.AllMemory {
		standard = 0
	}
	if memory := absent(standard, b.max.memory); job.MemoryMiB == 0 && job.MemPerCPU == 0 && memory > 0 {
		job.MemoryMiB, set.MemoryMiB = memory, &memory
		given = append(given, text(memory)+" MiB of memory per node")
	}
	if given == nil {
		return set, ""
	}
	return set, within(job.Partition) + " the job gets the default of " + strings.Join(given, " and ")
}

func absent(standard, most uint64) uint64 {
	if standard > 0 || most == math.MaxUint64 {
		return standard
	}
	return most
}

// excess says all that the job asks too much of.
func (b *bounds) excess(job *abi.Submission) string {
	cpus := cpusPerNode(job)
	memory := job.MemoryMiB
	if job.MemPerCPU > 0 {
		memory = times(job.MemPerCPU, cpus)
	}
	var said []string
	for _, asked := range [...]struct {
		most, amount uint64
		what         string
	}{
		{b.max.nodes, uint64(job.Nodes), "nodes"},
		{b.max.cpus, times(uint64(max(job.Tasks, job.Nodes)), uint64(job.CPUsPerTask)), "CPUs"},
		{b.max.memory, memory, "MiB of memory per node"},
		{b.max.seconds, job.TimeSeconds, "seconds of run time"},
		{b.max.elements, uint64(job.ArrayElements), "array elements"},
	} {
		if asked.amount > asked.most {
			said = append(said, "the job requests "+text(asked.amount)+" "+asked.what+", the limit is "+text(asked.most))
		}
	}
	if said == nil {
		return ""
	}
	return within(job.Partition) + " " + strings.Join(said, "; ")
}

// cpusPerNode returns the CPUs on the fullest node.
func cpusPerNode(job *abi.Submission) uint64 {
	tasks, nodes := uint64(job.Tasks), max(uint64(job.Nodes), 1)
	return (tasks + nodes - 1) / nodes * uint64(job.CPUsPerTask)
}

func within(partition string) string {
	if partition == "" {
		return "in the cluster"
	}
	return "in partition " + partition
}

// times multiplies and stays at the largest number rather than wrap around.
func times(a, b uint64) uint64 {
	if a > 0 && b > math.MaxUint64/a {
		return math.MaxUint64
	}
	return a * b
}

func text(n uint64) string { return strconv.FormatUint(n, 10) }
