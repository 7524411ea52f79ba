package sacctfile

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestReadKeepsGPUTypesAndFractions(t *testing.T) {
	for cells, want := range map[string]struct {
		gres     core.Gres
		milli    uint32
		warnings int
	}{
		"2|gres/gpu=4,gres/gpu:a100=4|":           {"gpu:a100:2", 0, 0},
		"2|gres/gpu=4,gres/gpu:a100=4|gres/gpu=4": {"gpu:2", 0, 0},
		"1|gres/gpu:a100=1,gres/gpu:t4=1|":        {"gpu:a100:1,gpu:t4:1", 0, 0},
		"2|gres/gpu:a100=1,gres/gpu:t4=1|":        {"gpu:1", 0, 1},
		"1|gres/shard=3,gres/shard:t4=3|":         {"shard:t4:3", 0, 0},
		"1||gres/shard=3":                         {"shard:3", 0, 0},
		"1|gres/gpu=0.46|":                        {"gpu:1", 460, 0},
		"2|gres/gpu=3|":                           {"gpu:2", 0, 1},
		"1|gres/mps=50|":                          {"", 0, 1},
		"1|gres/gpu=1G|":                          {"", 0, 1},
	} {
		history, err := Read(strings.NewReader("JobID|Submit|Elapsed|Timelimit|NCPUS|NNodes|AllocTRES|ReqTRES\n1|9|60|5|4|"+cells), Site{})
		if err != nil {
			t.Fatalf("%s: %v", cells, err)
		}
		workload := history.Rebuild(nil)
		warnings := workload.Gaps.List()
		if job := workload.Sizes().Jobs[0]; job.Gres != want.gres || job.MilliGPU != want.milli || len(warnings) != want.warnings {
			t.Errorf("%s: got %+v with the warnings %v, want %+v", cells, job, warnings, want)
		}
	}
}
