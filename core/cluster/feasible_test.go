package cluster

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestWhyNoNodesCanHoldAJob(t *testing.T) {
	mixed := slices.Concat(nodesOf("gpu:1", 8, 8), nodesOf("gpu:4", 0, 0, 4)[2:], nodesOf("", 0, 0, 0, 2)[3:])
	for rule, c := range map[string]struct {
		spec, job string
		nodes     []*core.Node
		want      core.Code
	}{
		"an invalid job is left to its validation":   {"", `"tasks":0,"cpus_per_task":99`, nodesOf("", 4), ""},
		"an unknown partition too":                   {"", `"partition":"none","cpus_per_task":99`, nodesOf("", 4), ""},
		"a required node exists":                     {"", `"terms":{"node_list":"n2"}`, nodesOf("", 4, 4), ""},
		"a required node is missing":                 {"", `"terms":{"node_list":"n3"}`, nodesOf("", 4, 4), "infeasible_node_name"},
		"a longer list offers a choice":              {"", `"terms":{"node_list":"n[2-3]"}`, nodesOf("", 4, 4), ""},
		"a required node is too small":               {"", `"nodes":2,"tasks":2,"cpus_per_task":4,"terms":{"node_list":"n3"}`, nodesOf("", 4, 4, 2), "infeasible_resources"},
		"a required node comes last":                 {"", `"nodes":2,"tasks":2,"terms":{"node_list":"n3"}`, nodesOf("", 4, 4, 2), ""},
		"uneven shares use a small required node":    {"", `"nodes":2,"tasks":10,"terms":{"node_list":"n3"}`, nodesOf("", 4, 8, 2), ""},
		"it counts toward the most nodes":            {"", `"nodes":2,"tasks":11,"terms":{"node_list":"n3"}`, nodesOf("", 4, 8, 2), "infeasible_resources"},
		"without it the largest nodes do":            {"", `"nodes":2,"tasks":12`, nodesOf("", 4, 8, 2), ""},
		"beside it, the node with the most GPUs":     {"", `"nodes":2,"tasks":2,"terms":{"node_list":"n1","gres_per_job":"gpu:5"}`, mixed, ""},
		"without GPUs, that with the most CPUs":      {"", `"nodes":2,"tasks":10,"terms":{"node_list":"n4"}`, mixed, ""},
		"a required node lacks the smallest share":   {"", `"nodes":2,"max_nodes":3,"tasks":3,"terms":{"node_list":"n4","gres_per_job":"gpu:4"}`, mixed, "infeasible_resources"},
		"a partition's CPU limit allows even shares": {cpu(`"max_cpus_per_node":4`), `"nodes":2,"tasks":7`, nodesOf("", 8, 3), "infeasible_resources"},
		"more CPUs than the partition gives":         {cpu(`"max_cpus_per_node":4`), `"cpus_per_task":5`, nodesOf("", 8), "infeasible_partition_cpus"},
		"exactly as many, but too much memory":       {cpu(`"max_cpus_per_node":4`), `"cpus_per_task":4,"memory_mib":9000`, nodesOf("", 8), "infeasible_memory"},
		"the limit is no less than the nodes":        {cpu(`"max_cpus_per_node":8`), `"cpus_per_task":9`, nodesOf("", 8), "infeasible_cpus"},
		"every node is excluded":                     {"", `"terms":{"exclude":"n1"}`, nodesOf("", 8), "infeasible_node_count"},
		"no node has the feature":                    {"", `"terms":{"constraint":"new"}`, nodesOf("", 8), "infeasible_feature"},
		"an earlier node has the GPUs, not the CPUs": {"", `"gres":"gpu:4","cpus_per_task":9`, mixed, "infeasible_cpus"},
		"no node has shards":                         {"", `"gres":"shard:1"`, nodesOf("gpu:1", 8), "infeasible_shards"},
		"it has shards, but not the CPUs":            {"", `"gres":"shard:1","cpus_per_task":9`, nodesOf("gpu:1,shard:4", 8), "infeasible_cpus"},
	} {
		job := asking(t, c.job, func(j *core.JobSpec) { j.Name = "job" })
		expect(t, rule, ruled(t, c.spec).WhyInfeasible(*job, slices.Values(c.nodes)).Code(), c.want)
	}
}

func TestCandidatesOfAJob(t *testing.T) {
	flex := func(r *core.Reservation) { r.Flex = true }
	licensed := func(r *core.Reservation) { r.Licenses = "lic:1" }
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "cpu", Default: true}}, Licenses: "lic:2",
		Reservations: []core.Reservation{booked("fixed", "n1"), booked("flex", "n2", flex), booked("licensed", "", licensed)},
	})
	nodes := nodesOf("", 1, 1, 1)
	nodes[2].Labels = map[string]string{"tmp_mib": "100"}
	for job, want := range map[string]string{
		``:                                   "n1 n2 n3",
		`"partition":"none"`:                 "",
		`"terms":{"reservation":"fixed"}`:    "n1",
		`"terms":{"reservation":"flex"}`:     "n1 n2 n3",
		`"terms":{"reservation":"licensed"}`: "n1 n2 n3",
		`"terms":{"node_list":"n2"}`:         "n2",
		`"terms":{"tmp_mib":100}`:            "n3",

		`"nodes":2,"tasks":2,"terms":{"node_list":"n2"}`: "n1 n2 n3",
	} {
		expect(t, job, names(slices.Collect(rules.Candidates(asking(t, job), slices.Values(nodes)))), want)
	}
}

func TestChoiceThatARequestLeaves(t *testing.T) {
	type choice struct {
		open                  bool
		maxNodes, tasks, gres uint32
	}
	for job, want := range map[string]choice{
		`"nodes":2,"tasks":5`:                                                     {true, 2, 5, 0},
		`"nodes":1,"max_nodes":2,"tasks":1`:                                       {false, 1, 1, 0},
		`"nodes":2,"max_nodes":4,"tasks":3,"terms":{"tasks_per_node":2}`:          {true, 2, 3, 0},
		`"nodes":2,"max_nodes":4,"tasks":4,"terms":{"tasks_per_node":1}`:          {true, 4, 4, 0},
		`"nodes":2,"tasks":6,"terms":{"gres_per_job":"gpu:3","tasks_per_gpu":2}`:  {true, 2, 3, 0},
		`"nodes":2,"tasks":2,"terms":{"gres_per_job":"gpu:3"}`:                    {true, 2, 2, 3},
		`"nodes":2,"tasks":5,"terms":{"gres_per_job":"gpu:a100:2,gpu:v100:2"}`:    {},
		`"nodes":1,"max_nodes":2,"tasks":2,"terms":{"gres_per_job":"gpu:a100:1"}`: {false, 1, 2, 1},
	} {
		s, open := SplitOf(asking(t, job))
		expect(t, job, choice{open, s.MaxNodes, s.Tasks, s.Gres}, want)
	}
}

func TestSharesOfTasksPerGPU(t *testing.T) {
	s, _ := SplitOf(asking(t, `"nodes":2,"tasks":6,"terms":{"gres_per_job":"gpu:3","tasks_per_gpu":2}`))
	expect(t, "each GPU has its tasks", s.Allows([]core.Share{{Tasks: 4, Gres: 2}, {Tasks: 2, Gres: 1}}), true)
	expect(t, "a task is away from its GPU", s.Allows([]core.Share{{Tasks: 3, Gres: 2}, {Tasks: 3, Gres: 1}}), false)
	s, _ = SplitOf(asking(t, `"nodes":2,"tasks":5`))
	expect(t, "a job without GPUs needs none", s.Allows([]core.Share{{Tasks: 4}, {Tasks: 1}}), true)
}

func TestFewestNodesOfASplit(t *testing.T) {
	for rule, c := range map[string]struct {
		job  string
		cpus []uint32
		want uint32
	}{
		"at least the minimum":    {`"nodes":2,"tasks":5`, []uint32{8, 1}, 2},
		"no node without a task":  {`"nodes":2,"tasks":5`, []uint32{8, 0}, 0},
		"up to the maximum":       {`"nodes":1,"max_nodes":2,"tasks":4`, []uint32{2, 2, 2}, 2},
		"not beyond the maximum":  {`"nodes":1,"max_nodes":2,"tasks":5`, []uint32{2, 2, 2}, 0},
		"the largest nodes first": {`"nodes":1,"max_nodes":3,"tasks":5`, []uint32{2, 2, 5}, 1},
	} {
		var rooms []Room
		for _, cpus := range c.cpus {
			rooms = append(rooms, Room{core.Resources{CPUs: cpus}, 1})
		}
		s, _ := SplitOf(asking(t, c.job))
		expect(t, rule, s.FewestNodes(slices.Values(rooms)), c.want)
	}
}
