package bind

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStrictStepUnsetsGPUVariablesOnLaterNodes(t *testing.T) {
	environment := JobVariables(&wire.Share{HidesGpus: true, Remote: true})
	for _, strict := range []bool{false, true} {
		tasks, err := Plan(WithMode(environment, strict), nil, nil, []uint32{1})
		if err != nil || slices.Contains(tasks[0].Unset, "CUDA_VISIBLE_DEVICES") != strict {
			t.Errorf("strict %t: %+v, %v", strict, tasks, err)
		}
	}
}
