package scontrol

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestJobsOfANodeIncludeThoseWithoutAProcess(t *testing.T) {
	jobs := []*core.Job{
		{ID: 4, Placements: []core.Placement{{Node: "n2"}, {Node: "n1"}}},
		{ID: 2, Placements: []core.Placement{{Node: "n1"}}},
		{ID: 3, Placements: []core.Placement{{Node: "n1", Released: true}, {Node: "n2"}}},
	}
	processes := []process{{job: "2", node: "n1"}, {job: "9", node: "n1"}, {job: "3", node: "n2"}}
	if got := jobsOnNode(localNames("n1"), jobs, processes, "n1"); !slices.Equal(got, []uint64{2, 4, 9}) {
		t.Errorf("n1 has the jobs %v, want 2, 4 and 9", got)
	}
}

func TestUnsetValueOfShowConfigIsAHostName(t *testing.T) {
	if names, err := hosts([]string{" (null)"}); err != nil || !slices.Equal(names, []string{null}) {
		t.Errorf("got %q, %v", names, err)
	}
}
