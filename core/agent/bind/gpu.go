package bind

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/wire"
)

// bindGPUs chooses which of the step's GPUs each task sees.
func (p *planner) bindGPUs(gpus []*wire.Device) error {
	o, err := gpuGrammar().parse(p.options.GetGpuBind())
	if err != nil {
		return err
	}
	switch {
	case o.kind != "":
	case p.options.GetGpusPerTask() > 0:
		o.kind, o.count = "per_task", int(p.options.GetGpusPerTask())
	case p.options.GetTasksPerGpu() > 0:
		o.kind, o.count = "single", int(p.options.GetTasksPerGpu())
	}
	if len(gpus) == 0 {
		p.unset("STEP_GPUS", "GPUS_ON_NODE")
		if p.job.GetHidesGpus() { // Slurm removes the variables, which hides nothing
			p.set(vendorVariables(p.job, nil)...)
		}
		return nil
	}
	p.set(twins("GPUS_ON_NODE", strconv.Itoa(len(gpus)))...)
	load := make([]int, len(gpus))
	for i := range p.tasks {
		task := &p.tasks[i]
		var own []*wire.Device
		for _, position := range p.chooseGPUs(&o, i, gpus, load) {
			own = append(own, gpus[position])
			load[position]++
		}
		if len(own) == 0 {
			own = gpus[:1]
			task.Notice += fmt.Sprintf("gpu-bind: %s names none of the step's %d GPUs on %s for task %d; "+
				"binding it to the first\n", o.kind, len(gpus), p.node, p.ranks[i])
		}
		visible := vendorVariables(p.job, own)
		task.Set = slices.Concat(task.Set, twins("STEP_GPUS", indices(own)), withOrder(visible))
		if o.verbose {
			task.Notice += fmt.Sprintf("gpu-bind: %s, task %2d %2d: global_list=%s; %s\n",
				p.node, p.ranks[i], i, indices(own), strings.Join(visible, " "))
		}
	}
	return nil
}

// chooseGPUs returns positions in the step's GPUs. load counts the tasks that each has so far.
func (p *planner) chooseGPUs(o *option, task int, gpus []*wire.Device, load []int) []int {
	all := make([]int, len(gpus))
	for i := range all {
		all[i] = i
	}
	near := slices.DeleteFunc(slices.Clone(all), func(i int) bool {
		return !slices.ContainsFunc(p.nodesOf(task), func(node int) bool {
			return slices.Contains(gpus[i].GetNumaNodes(), uint32(node))
		})
	})
	if len(near) == 0 {
		near = all
	}
	switch o.kind {
	case "map_gpu", "mask_gpu":
		return common(o.setOf(task), all)
	case "closest":
		return near
	case "per_task":
		first := task * o.count % len(all)
		return all[first:min(first+o.count, len(all))]
	case "single":
		for _, i := range slices.Concat(near, all) {
			if load[i] < o.count {
				return []int{i}
			}
		}
		return []int{slices.MinFunc(near, func(a, b int) int { return load[a]/o.count - load[b]/o.count })}
	}
	return all
}
