package client

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func FuzzExpandRows(f *testing.F) {
	for _, template := range []uint32{0, 1} {
		seed, _ := proto.Marshal(&wire.JobRows{
			Templates: []uint32{template}, IdDeltas: []int64{7}, SubmittedDeltas: []int64{1}, Priorities: []uint32{2},
			Names: []uint32{0}, NameTable: []string{"a"},
		})
		f.Add(seed)
		f.Add(seed[3:])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var rows wire.JobRows
		if proto.Unmarshal(data, &rows) != nil {
			return
		}
		jobs, err := expandRows([]*core.Job{{Spec: &core.JobSpec{}}}, &rows)
		for i, job := range jobs {
			if err != nil || job.Spec.Name != rows.NameTable[rows.Names[i]] {
				t.Errorf("row %d: name %q, error %v", i, job.Spec.Name, err)
			}
		}
	})
}

func TestRowsContinueAcrossChunks(t *testing.T) {
	for _, n := range []int{0, rowsPerChunk, 2*rowsPerChunk + 1} {
		rows := &wire.JobRows{NameTable: []string{"a", "b", ""}}
		for i := range uint32(n) {
			rows.Templates, rows.Names = append(rows.Templates, i/5%2), append(rows.Names, i/3%3)
			rows.IdDeltas, rows.SubmittedDeltas = append(rows.IdDeltas, 1), append(rows.SubmittedDeltas, 2)
			rows.Priorities = append(rows.Priorities, i)
		}
		jobs, err := expandRows([]*core.Job{{Spec: &core.JobSpec{}}, {Spec: &core.JobSpec{UID: 1}}}, rows)
		if err != nil || len(jobs) != n {
			t.Fatalf("%d of %d jobs: %v", len(jobs), n, err)
		}
		for i, j := range jobs {
			if int(j.ID) != i+1 || int(j.SubmittedAt.UnixNano()) != 2*i+2 || int(j.Priority) != i ||
				int(j.Spec.UID) != i/5%2 || j.Spec.Name != rows.NameTable[i/3%3] {
				t.Fatalf("row %d of %d: %+v, %+v", i, n, j, j.Spec)
			}
		}
	}
}
