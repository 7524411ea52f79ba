package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func TestMetricsHaveGPUsAndMemoryByPartitionAndAccount(t *testing.T) {
	c := &Controller{store: state.New()}
	capacity := core.Resources{CPUs: 8, MemoryMiB: 4, Gres: "gpu:4"}
	spec := core.JobSpec{Name: "j", User: "ann", Account: "lab", Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 2, MemoryMiB: 1, Gres: "gpu:3"}
	for i, command := range []core.Command{
		core.RegisterNode{Name: "n1", Capacity: capacity},
		core.RegisterNode{Name: "n2", Capacity: capacity},
		core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}},
		core.SubmitJobs{RequestKey: "a", Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}},
		core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: 1, Nodes: []string{"n1"}}}}},
	} {
		data, err := wire.EncodeCommand(command)
		if err == nil {
			_, err = c.store.Apply(uint64(i+1), time.Unix(1e9, 0), [][]byte{data})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]float64{}
	for _, values := range []map[string]float64{ofResource("gpu")(c), partitionResources(c), accountResources(c)} {
		for labels, value := range values {
			got[strings.ReplaceAll(labels, labelSeparator, " ")] = value
		}
	}
	want := map[string]float64{
		"nodes": 4, "jobs": 3,
		"main cpu nodes": 8, "main gpu nodes": 4, "main memory_bytes nodes": 4 << 20,
		"main cpu jobs": 2, "main gpu jobs": 3, "main memory_bytes jobs": 1 << 20,
		"lab cpu": 2, "lab gpu": 3, "lab memory_bytes": 1 << 20,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
