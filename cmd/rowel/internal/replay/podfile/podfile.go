// Package podfile reads pod lists and node lists for the simulator, in the CSV format of Alibaba's
// cluster-trace-gpu-v2023. A thousandth of a GPU is one shard.
package podfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

const (
	shardsPerGPU = 1000
	maxMilliCPUs = 1000 * math.MaxUint16
	maxGPUs      = 64
)

// ReadNodes returns the nodes in order, with their CPUs rounded down.
func ReadNodes(from io.Reader) (nodes []simulation.Nodes, names []simulation.Identity, err error) {
	seen := map[string]bool{}
	err = readTable(from, []string{"sn", cpuColumn, "memory_mib", "gpu"}, func(r *row) {
		name := r.text("sn")
		if name == "" || seen[name] {
			r.fail("sn", "a unique node name")
		}
		if strings.EqualFold(name, "total") {
			r.fail("sn", "a node name; remove the row of totals")
		}
		seen[name] = true
		capacity := core.Resources{
			CPUs: uint32(r.number(cpuColumn, 1000, maxMilliCPUs) / 1000), MemoryMiB: r.number("memory_mib", 1, core.MaxMemoryMiB),
		}
		if gpus, model := r.number("gpu", 0, maxGPUs), r.text("model"); gpus > 0 {
			capacity.Gres = r.gres("model", core.GresGPU, model, gpus).Plus(r.gres("model", core.GresShard, model, gpus*shardsPerGPU))
		}
		nodes, names = append(nodes, simulation.Nodes{Count: 1, Capacity: capacity}), append(names, simulation.Identity{Name: name})
	})
	return nodes, names, err
}

func (r *row) gres(column, name, model string, count uint64) core.Gres {
	if model != "" {
		name += ":" + strings.ToLower(model)
	}
	gres, err := core.ParseGres(fmt.Sprintf("%s:%d", name, count))
	if err != nil || strings.ContainsAny(model, ",:") {
		r.fail(column, "a GPU type such as V100M16")
	}
	return gres
}

// ReadPods returns the pods as jobs, with their CPUs rounded up. If timed is set, it reads their times and leaves out
// those that were never scheduled or deleted.
func ReadPods(from io.Reader, timed bool) (trace *simulation.Trace, warnings []string, err error) {
	required := []string{cpuColumn, "memory_mib", "num_gpu", "gpu_milli"}
	if timed {
		required = append(required, "creation_time", "scheduled_time", "deletion_time")
	}
	trace, rounded := &simulation.Trace{}, 0
	err = readTable(from, required, func(r *row) {
		milli := r.number(cpuColumn, 0, maxMilliCPUs)
		job := simulation.Job{
			Nodes: 1, Tasks: 1, CPUsPerTask: uint32(max((milli+999)/1000, 1)), Limit: core.Unlimited,
			MemoryMiB: r.number("memory_mib", 0, core.MaxMemoryMiB), User: strings.ToLower(cmp.Or(r.text("qos"), "unknown")),
		}
		if len(job.User) > core.MaxNameBytes || strings.ContainsFunc(job.User, unicode.IsControl) {
			r.fail("qos", "a name such as LS")
		}
		if r.readGPUs(&job); timed && !r.readTimes(&job) {
			trace.LeftOut++
			return
		}
		if trace.Jobs = append(trace.Jobs, job); milli != 1000*uint64(job.CPUsPerTask) {
			rounded++
		}
	})
	if err != nil || len(trace.Jobs) == 0 {
		return nil, nil, cmp.Or(err, errors.New("the trace has no finished job that ran"))
	}
	slices.SortStableFunc(trace.Jobs, func(a, b simulation.Job) int { return cmp.Compare(a.Submit, b.Submit) })
	for i, begin := 0, trace.Jobs[0].Submit; i < len(trace.Jobs); i++ {
		trace.Jobs[i].Submit -= begin
	}
	if rounded > 0 {
		warnings = append(warnings, fmt.Sprintf("jobs whose CPU request is rounded up to whole CPUs: %d", rounded))
	}
	return trace, warnings, nil
}

func (r *row) readGPUs(job *simulation.Job) {
	gpus := r.number("num_gpu", 0, maxGPUs)
	if gpus == 0 {
		if r.text("gpu_milli") != "" && r.number("gpu_milli", 0, 1000) > 0 {
			r.fail("gpu_milli", "0, because num_gpu is 0")
		}
		return
	}
	job.Gres, job.MilliGPU = r.gres("num_gpu", core.GresGPU, "", gpus), uint32(r.number("gpu_milli", 1, 1000)%1000)
	if gpus > 1 && job.MilliGPU > 0 {
		r.fail("gpu_milli", "1000, because a job can share only one GPU")
	}
	var features []string
	for model := range strings.SplitSeq(r.text("gpu_spec"), "|") {
		if model = strings.TrimSpace(model); model != "" && r.gres("gpu_spec", core.GresGPU, model, 1) != "" {
			features = append(features, TypeLabel(model)+"="+TypeLabelValue)
		}
	}
	if features != nil {
		job.Terms = &core.Terms{Constraint: strings.Join(features, "|")}
	}
}

// TypeLabelValue is the value of every TypeLabel.
const TypeLabelValue = "yes"

// TypeLabel returns the label that nodes with a GPU type need. A pod may accept several types, so it selects them by a
// constraint.
func TypeLabel(model string) string { return "gpu-" + strings.ToLower(model) }

// readTimes reports whether the pod ran to an end.
func (r *row) readTimes(job *simulation.Job) bool {
	if r.text("scheduled_time") == "" || r.text("deletion_time") == "" {
		return false
	}
	start := r.number("scheduled_time", 0, math.MaxUint32)
	job.Submit = time.Duration(r.number("creation_time", 0, math.MaxUint32)) * time.Second
	job.Run = time.Duration(r.number("deletion_time", start, math.MaxUint32)-start) * time.Second
	return true
}
