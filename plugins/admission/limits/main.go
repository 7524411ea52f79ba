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

// settings is what Configure was given.
var settings json.Value

var rule = sdk.Admission{
	Info: sdk.Info{
		Name: "limits", Version: "0.1.0", ConfigSchema: schema,
		Description: "Enforces per-job resource limits and sets defaults.",
	},
	Configure: configure, OnFailure: abi.OnFailureAllow, Judge: judge,
}

func init() { sdk.Register(rule) }

func main() {}

func configure(v json.Value) error {
	settings = v
	for _, partition := range append([]string{""}, v.Get("partitions").Keys()...) {
		for _, key := range [...]string{"mem_mib", "time_seconds"} {
			if given, most := limit(partition, "default", key), limit(partition, "max", key); given > most {
				return errors.New(within(partition) + " the default " + key + " is " + text(given) + ", above the maximum of " + text(most))
			}
		}
	}
	return nil
}

func judge(r *abi.AdmissionRequest) abi.AdmissionAnswer {
	job := &r.Job
	set, note := defaults(job)
	if refused := excess(job); refused != "" {
		return sdk.Reject(refused)
	}
	return sdk.Amend(set, note)
}

// defaults fills in what the job does not ask for: the default, or the most where there is
// none, because to ask for nothing is to ask for no limit.
func defaults(job *abi.Submission) (set abi.Amendment, note string) {
	var given []string
	if seconds := absent(job.Partition, "time_seconds"); job.TimeSeconds == 0 && seconds > 0 {
		job.TimeSeconds, set.TimeSeconds = seconds, &seconds
		given = append(given, text(seconds)+" seconds of run time")
	}
	if memory := absent(job.Partition, "mem_mib"); job.MemoryMiB == 0 && job.MemPerCPU == 0 && memory > 0 {
		job.MemoryMiB, set.MemoryMiB = memory, &memory
		given = append(given, text(memory)+" MiB of memory per node")
	}
	if given == nil {
		return set, ""
	}
	return set, within(job.Partition) + " the job gets the default of " + strings.Join(given, " and ")
}

func absent(partition, key string) uint64 {
	if given := limit(partition, "default", key); given > 0 {
		return given
	}
	if most := limit(partition, "max", key); most != math.MaxUint64 {
		return most
	}
	return 0
}

// excess says all that the job asks too much of.
func excess(job *abi.Submission) string {
	cpus := cpusPerNode(job)
	memory := job.MemoryMiB
	if job.MemPerCPU > 0 {
		memory = times(job.MemPerCPU, cpus)
	}
	var said []string
	for _, asked := range [...]struct {
		key    string
		amount uint64
		what   string
	}{
		{"nodes", uint64(job.Nodes), "nodes"},
		{"cpus", times(cpus, uint64(job.Nodes)), "CPUs"},
		{"mem_mib", memory, "MiB of memory per node"},
		{"time_seconds", job.TimeSeconds, "seconds of run time"},
		{"array_elements", uint64(job.ArrayElements), "array elements"},
	} {
		if most := limit(job.Partition, "max", asked.key); asked.amount > most {
			said = append(said, "the job requests "+text(asked.amount)+" "+asked.what+", the limit is "+text(most))
		}
	}
	if said == nil {
		return ""
	}
	return within(job.Partition) + " " + strings.Join(said, "; ")
}

// cpusPerNode is what the core books on each node: that of the fullest one.
func cpusPerNode(job *abi.Submission) uint64 {
	tasks, nodes := uint64(job.Tasks), max(uint64(job.Nodes), 1)
	return (tasks + nodes - 1) / nodes * uint64(job.CPUsPerTask)
}

// limit is the partition's own value, or the site's; where neither is set, 0 for a default and
// the largest number for a maximum.
func limit(partition, group, key string) uint64 {
	none := uint64(0)
	if group == "max" {
		none = math.MaxUint64
	}
	return settings.Get("partitions").Get(partition).Get(group).Get(key).Uint(settings.Get(group).Get(key).Uint(none))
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
