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
