package activation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// effective is one allocation that a job could get, written as a plain request: one partition, one node count,
// and CPUs and memory in the fields that every version of the ABI has.
type effective struct {
	spec  core.JobSpec
	gres  core.Gres // per node
	cause string    // why it is larger than the submitted request; empty if it is not
}

// overridesGPUs reports whether an amendment lowers the GPUs per node while other options would still add to them.
func (e *effective) overridesGPUs(set *abi.Amendment) bool {
	if set == nil || set.Gres == nil || set.GresPerTask != nil || set.GresPerJob != nil {
		return false
	}
	amended, wanted := plugin.Amend(e.spec, set), abi.Count(*set.Gres, "gpu")
	if wanted == 0 && e.spec.Gres.Count("gpu") == 0 { // it amends other resources
		return false
	}
	return wanted < e.gres.Count("gpu") && (amended.Exclusive || amended.PerNode(e.spec.Nodes).Gres.Count("gpu") > wanted)
}

// target is a valid job in one of its partitions.
type target struct {
	view *state.View
	spec core.JobSpec
}

func targetsOf(view *state.View, spec *core.JobSpec) []target {
	var targets []target
	names := spec.Partitions()
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			continue
		}
		t := target{view, *spec}
		t.spec.Partition, t.spec.Array = name, describedArray(spec.Array)
		view.Rules().Assign(&t.spec)
		targets = append(targets, t)
	}
	return targets
}

// describedArray returns an array whose description is true. An update changes the limit, not the typed text.
func describedArray(array *core.ArraySpec) *core.ArraySpec {
	if array == nil {
		return nil
	}
	typed, err := core.ParseArray(array.Description)
	if err == nil && typed.MaxAtOnce == array.MaxAtOnce && slices.Equal(typed.Indices.Ranges(), array.Indices.Ranges()) {
		return array
	}
	described := *array
	if described.Description = array.Indices.String(); array.MaxAtOnce > 0 {
		described.Description += fmt.Sprintf("%%%d", array.MaxAtOnce)
	}
	return &described
}

// fewestNodes returns the smallest node count at which the registered nodes can hold the job, which is the
// count that the scheduler prefers. If there is none, it returns the job's minimum.
func (t *target) fewestNodes() uint32 {
	least := t.spec.Nodes
	if t.spec.MostNodes() == least {
		return least
	}
	need, sizes := t.spec.PerNode(least), map[core.Resources]uint32{}
	var able, total uint32
	for node := range t.view.Rules().Candidates(&t.spec, t.view.Nodes()) {
		if need.FitsIn(node.Capacity) {
			if able++; able == least {
				return least
			}
		}
		sizes[node.Capacity]++
		total++
	}
	for n := least + 1; n <= min(t.spec.MostNodes(), total); n++ {
		need, able = t.spec.PerNode(n), 0
		for size, count := range sizes {
			if need.FitsIn(size) {
				able += count
			}
		}
		if able >= n {
			return n
		}
	}
	return least
}

// largestShare returns the most that unequal shares can give the job on one registered node, as a job of its own. It
// returns false if that is no more than an even share on the fewest nodes.
func (t *target) largestShare(fewest uint32) (target, bool) {
	split, flexible := cluster.SplitOf(&t.spec)
	if !flexible || t.spec.Exclusive {
		return *t, false
	}
	var tasks, gres uint32
	seen := map[core.Resources]bool{}
	for node := range t.view.Rules().Candidates(&t.spec, t.view.Nodes()) {
		if !seen[node.Capacity] {
			seen[node.Capacity] = true
			fitTasks, fitGres := split.Capacity(cluster.Room{Free: node.Capacity})
			tasks, gres = max(tasks, fitTasks), max(gres, fitGres)
		}
	}
	others := split.MinNodes - 1 // each has at least one
	share := split.Share(min(tasks, max(split.Tasks, split.MinNodes)-others), min(gres, max(split.Gres, others)-others))
	if even := t.spec.EvenShare(0, fewest); share.Tasks == 0 || share.Tasks <= even.Tasks && share.Gres <= even.Gres {
		return *t, false
	}
	alone, terms := *t, *t.spec.On()
	if total := t.spec.SharedGres().Count; total > 0 {
		terms.GresPerJob = terms.GresPerJob.Over(total).Times(share.Gres)
	}
	alone.spec.Nodes, alone.spec.MaxNodes, alone.spec.Tasks, alone.spec.Terms = 1, 0, share.Tasks, &terms
	return alone, true
}

// peaks returns the node counts above from, up to to, with the most nodes, CPUs, memory and GPUs.
// They can differ because a rule counts every node as the fullest one.
func (t *target) peaks(from, to uint32) []uint32 {
	counts := []uint32{to, to, to, to}
	var cpus, memory, gpus uint64
	for n := to; n > from; n-- {
		need := t.spec.PerNode(n)
		if total := uint64(n) * uint64(need.CPUs); total > cpus {
			counts[1], cpus = n, total
		}
		if total := uint64(n) * need.MemoryMiB; total > memory {
			counts[2], memory = n, total
		}
		if total := uint64(n) * uint64(need.Gres.Count("gpu")); total > gpus {
			counts[3], gpus = n, total
		}
	}
	slices.Sort(counts)
	return slices.Compact(counts)
}

// on returns the job's effective request on n nodes. If the tasks do not divide the allocated CPUs, no single
// request has both figures right, so there are two: one with the true CPUs and one with the true tasks.
func (t *target) on(n uint32) []effective {
	plain := t.spec
	plain.Nodes, plain.Tasks = n, max(plain.Tasks, n)
	share, tasks := t.spec.PerNode(n), (plain.Tasks+n-1)/n
	var causes []string
	if n > t.spec.Nodes {
		causes = append(causes, fmt.Sprintf("the job needs %d nodes", n))
	}
	switch {
	case plain.Exclusive:
		var cause string
		share, cause = t.largestNode(&plain, share)
		causes = append(causes, cause)
	case share.CPUs > tasks*plain.CPUsPerTask:
		causes = append(causes, fmt.Sprintf("--mincpus or --cpus-per-gpu gives the job %d CPUs per node", share.CPUs))
	}
	if plain.Exclusive || plain.On().MemPerGPU > 0 {
		plain.MemoryMiB, plain.MemPerCPU = share.MemoryMiB, 0
	}
	cause := strings.Join(causes, "; ")
	if share.CPUs <= tasks*plain.CPUsPerTask {
		return []effective{{plain, share.Gres, cause}}
	}
	for share.CPUs%tasks != 0 {
		tasks--
	}
	raised := plain
	raised.Tasks, raised.CPUsPerTask = tasks*n, share.CPUs/tasks
	if raised.Tasks < plain.Tasks {
		return []effective{{raised, share.Gres, cause}, {plain, share.Gres, cause}}
	}
	return []effective{{raised, share.Gres, cause}}
}

// largestNode returns the most CPUs, memory and GPUs that an exclusive job could hold on one node.
func (t *target) largestNode(spec *core.JobSpec, need core.Resources) (most core.Resources, cause string) {
	for node := range t.view.Rules().Candidates(spec, t.view.Nodes()) {
		if need.FitsIn(node.Capacity) {
			most.CPUs, most.MemoryMiB = max(most.CPUs, node.Capacity.CPUs), max(most.MemoryMiB, node.Capacity.MemoryMiB)
			if most.Gres == "" || node.Capacity.Gres.Count("gpu") > most.Gres.Count("gpu") {
				most.Gres = node.Capacity.Gres
			}
		}
	}
	if most.CPUs == 0 {
		return core.Resources{CPUs: max(need.CPUs, core.MaxCPUsPerTask), MemoryMiB: max(need.MemoryMiB, core.MaxMemoryMiB), Gres: need.Gres},
			"no registered node fits the job, so --exclusive counts as the largest node possible"
	}
	return most, fmt.Sprintf("--exclusive gives the job whole nodes of up to %v", most)
}
