package controller

import (
	"github.com/rowelhq/rowel/core"
)

// amountsOf returns resources by the values of the label "resource". Shards count as their fraction of a GPU.
func amountsOf(r core.Resources) map[string]float64 {
	return map[string]float64{"cpu": float64(r.CPUs), "gpu": float64(r.MilliGPUs()) / 1000, "memory_bytes": float64(r.MemoryMiB) * (1 << 20)}
}

// capacityOf is amountsOf for a node, whose shards are parts of the GPUs that it counts.
func capacityOf(node *core.Node) map[string]float64 {
	amounts := amountsOf(node.Capacity)
	amounts["gpu"] = float64(node.Capacity.Gres.Count(core.GresGPU))
	return amounts
}

// ofResource gives the amount of one resource on the nodes that are up, and in jobs.
func ofResource(resource string) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := map[string]float64{"nodes": 0, "jobs": 0}
		for node := range c.store.View().Nodes() {
			if !node.Down {
				values["nodes"] += capacityOf(node)[resource]
				values["jobs"] += amountsOf(node.Allocated)[resource]
			}
		}
		return values
	}
}

func partitionResources(c *Controller) map[string]float64 {
	view, values := c.store.View(), map[string]float64{}
	add := func(partition, of string, amounts map[string]float64) {
		for resource, amount := range amounts {
			values[partition+labelSeparator+resource+labelSeparator+of] += amount
		}
	}
	for _, partition := range view.Rules().Spec().Partitions {
		add(partition.Name, "nodes", amountsOf(core.Resources{}))
		add(partition.Name, "jobs", amountsOf(core.Resources{}))
	}
	for node := range view.Nodes() {
		if node.Down {
			continue
		}
		for _, partition := range view.Rules().PartitionsOf(node) {
			add(partition, "nodes", capacityOf(node))
		}
	}
	for job := range view.Allocated() {
		add(job.Spec.Partition, "jobs", heldBy(job))
	}
	return values
}

func accountResources(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for job := range c.store.View().Allocated() {
		for resource, amount := range heldBy(job) {
			values[job.Spec.Account+labelSeparator+resource] += amount
		}
	}
	return values
}

func heldBy(job *core.Job) map[string]float64 {
	sum := map[string]float64{}
	for _, placement := range job.Placements {
		for resource, amount := range amountsOf(job.Holds(placement)) {
			sum[resource] += amount
		}
	}
	return sum
}
