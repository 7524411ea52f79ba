package batch

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// What Slurm 22.05.8 does with an empty value, for every option of sbatch that takes one.
const (
	emptyAccepted = `acctg-freq array bb chdir cluster-constraint comment constraint container context core-spec dependency error
		exclude export extra-node-info get-user-env gpus gpus-per-node gpus-per-socket gpus-per-task input job-name licenses
		mail-user mcs-label network nice nodelist output power prefer priority propagate reservation wait-all-nodes wckey`
	// sbatch passes these on. slurmctld refuses them, at least if it enforces accounts and has GPUs.
	emptyPassedOn = "account gres partition qos"
	emptyRefused  = `batch bbf begin cores-per-socket cpus-per-gpu cpus-per-task deadline distribution export-file gid gres-flags
		hint kill-on-invalid-dep mail-type mem mem-per-cpu mem-per-gpu mincpus nodefile nodes ntasks ntasks-per-core ntasks-per-gpu
		ntasks-per-node ntasks-per-socket open-mode signal sockets-per-node switches threads-per-core time time-min tmp uid x11`
)

func TestEmptyOptionsCountAsNotGiven(t *testing.T) {
	plain, _, _ := submit(t)
	for name := range strings.FieldsSeq(emptyAccepted + " " + emptyPassedOn) {
		if got, _, err := submit(t, "--"+name+"="); err != nil || !reflect.DeepEqual(got, plain) {
			t.Errorf("--%s= gives %+v, %v", name, got, err)
		}
		settings, err := Variables([]string{sbatchVariable(name) + "="})
		if err == nil {
			err = New(testNow).Apply(settings)
		}
		if err != nil {
			t.Errorf("an empty %s gives %v", sbatchVariable(name), err)
		}
	}
	for name := range strings.FieldsSeq(emptyRefused) {
		if err := New(testNow).try("--" + name + "="); err == nil {
			t.Errorf("--%s= is accepted", name)
		}
	}
}

func TestEmptyValueClearsAnEarlierOne(t *testing.T) {
	plain, _, _ := submit(t)
	for option := range strings.FieldsSeq(`array=1-2 chdir=/tmp comment=c constraint=ib dependency=singleton error=e exclude=n1 gpus=1
		gpus-per-node=1 input=i job-name=j licenses=matlab:1 nice=5 nodelist=n0 output=o partition=a,b prefer=ib wckey=k`) {
		name, _, _ := strings.Cut(option, "=")
		if got, _, err := submit(t, "--"+option, "--"+name+"="); err != nil || !reflect.DeepEqual(got, plain) {
			t.Errorf("--%s and then an empty value give %+v, %v", option, got, err)
		}
	}
}

func TestEmptyOptionsOfSrunAndSalloc(t *testing.T) {
	names := strings.Fields("bcast bcast-exclude epilog immediate kill-command kill-on-bad-exit prolog task-epilog task-prolog wait wrap")
	for _, o := range Options() {
		if o.Value != "" && slices.Contains(names, o.Name) {
			r := New(testNow)
			if err := r.Apply([]Setting{{&o, ""}}); err != nil || len(r.given) > 0 {
				t.Errorf("--%s= gives %q, %v", o.Name, r.given, err)
			}
		}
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
