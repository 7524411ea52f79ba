package shim

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/environ"
)

func component(offset uint32, node string) *core.Job {
	return &core.Job{
		ID: 7 + core.JobID(offset), Placements: []core.Placement{{Node: node, Resources: core.Resources{CPUs: 1}}},
		Spec: &core.JobSpec{Nodes: 1, Tasks: 1, CPUsPerTask: 1, Terms: &core.Terms{HetOffset: offset, HetSize: 2}},
	}
}

func TestScriptHasTheVariablesOfEachComponent(t *testing.T) {
	submitted := []string{"SLURM_NTASKS_HET_GROUP_1=1", "ROWEL_NTASKS_HET_GROUP_1=1", "SLURM_HINT_HET_GROUP_1=nomultithread"}
	got := jobEnvironment(component(0, "a"), submitted, place{
		node: "a", components: []Description{{Job: component(0, "a")}, {Job: component(1, "b")}},
	})
	for want := range strings.FieldsSeq(`SLURM_HET_SIZE=2 SLURM_JOB_ID=7 SLURM_JOB_NODELIST=a SLURM_JOB_ID_HET_GROUP_1=8
		SLURM_JOB_NODELIST_PACK_GROUP_1=b SLURM_NTASKS_HET_GROUP_1=1 SLURM_HINT_HET_GROUP_1=nomultithread`) {
		if first := slices.Index(got, want); first < 0 || slices.Contains(got[first+1:], want) {
			t.Errorf("%s is missing or repeated in %q", want, got)
		}
	}
	if _, set := environ.Lookup(got, "SLURM_NTASKS_HET_GROUP_0"); set {
		t.Error("a task count is set that was not requested")
	}
}

func TestPrologKnowsItsComponent(t *testing.T) {
	got := (&job{info: component(1, "b"), node: "b", spool: spool.At("/spool")}).nodeHookVariables()
	for _, want := range []string{"SLURM_JOB_ID=8", "SLURM_HET_JOB_ID=7", "SLURM_HET_JOB_OFFSET=1"} {
		if !slices.Contains(got, want) {
			t.Errorf("%s is missing in %q", want, got)
		}
	}
}
