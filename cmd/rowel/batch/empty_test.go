package batch

import (
	"reflect"
	"strings"
	"testing"
)

// Slurm 22.05's sbatch accepts these options with an empty value.
func TestEmptyOptionsCountAsNotGiven(t *testing.T) {
	plain, _, _ := submit(t)
	for name := range strings.FieldsSeq(`account array chdir clusters comment constraint dependency error exclude export
		export-file extra-node-info get-user-env gpus gpus-per-node gpus-per-socket gpus-per-task gres hint input job-name
		licenses mail-user nice nodefile nodelist output partition prefer priority propagate qos reservation wait-all-nodes wckey`) {
		if got, _, err := submit(t, "--"+name+"="); err != nil || !reflect.DeepEqual(got, plain) {
			t.Errorf("--%s= gives %+v, %v", name, got, err)
		}
	}
	if got, _, err := submit(t, "-Cbig", "-pa,b", "--constraint=", "--partition="); err != nil || !reflect.DeepEqual(got, plain) {
		t.Errorf("after a value, an empty one gives %+v, %v", got, err)
	}
}

func TestTotalOfGPUsIsNeverDropped(t *testing.T) {
	for _, options := range []string{"--gres=gpu:2 --gpus=3", "--gpus=4 --gpus-per-task=2 -n1", "-N1-2 --gpus-per-node=2 --gpus=6"} {
		if _, _, err := submit(t, strings.Fields(options)...); err == nil {
			t.Errorf("%s is accepted", options)
		}
	}
	for _, options := range []string{"--gres=gpu:2 --gpus=4", "-N1-3 --gpus-per-node=2 --gpus=4"} {
		if got, _, err := submit(t, strings.Fields(options)...); err != nil || got.Nodes != 2 || got.MostNodes() != 2 {
			t.Errorf("%s gives %+v, %v", options, got, err)
		}
	}
}

func TestOutputNoneIsDiscarded(t *testing.T) {
	if got, _, err := submit(t, "-onone", "-eNONE"); err != nil || got.Output != "/dev/null" || got.Error != "/dev/null" {
		t.Errorf("got %+v, %v", got, err)
	}
}
