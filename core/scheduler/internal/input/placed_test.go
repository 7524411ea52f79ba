package input

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

func TestPlacedRowsFollowJobsAndNodes(t *testing.T) {
	var cache placedRows
	nodes := &inventory.Table{Rows: map[string]uint32{"a": 0, "b": 1}}
	pass := func(what string, want []uint32, jobs ...*core.Job) {
		t.Helper()
		cache.begin(nodes)
		var got []uint32
		for _, job := range jobs {
			got = append(got, cache.of(job)...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: rows %v, want %v", what, got, want)
		}
	}
	first := &core.Job{ID: 1, Placements: []core.Placement{{Node: "b"}}}
	second := &core.Job{ID: 2, Placements: []core.Placement{{Node: "a"}, {Node: "b"}}}
	moved := &core.Job{ID: 1, Placements: []core.Placement{{Node: "a"}}}
	pass("new jobs", []uint32{1, 0, 1}, first, second)
	pass("a job has moved", []uint32{0, 0, 1}, moved, second)
	pass("a job has ended", []uint32{0, 1}, second)
	nodes.Rows, nodes.Version = map[string]uint32{"b": 0}, 1
	pass("a node is removed", []uint32{unknownNode, 0}, second)
}
