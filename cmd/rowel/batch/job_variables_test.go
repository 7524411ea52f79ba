package batch

import (
	"slices"
	"strings"
	"testing"
)

func TestOptionsAreRecordedInVariables(t *testing.T) {
	for options, want := range map[string]string{
		"-N2":                                   "",
		"-n1 -c1":                               "CPUS_PER_TASK=1 NTASKS=1 TRES_PER_TASK=cpu=1",
		"--gpus-per-node=a100:2":                "GPUS_PER_NODE=a100:2",
		"-G2 --ntasks-per-gpu=2":                "GPUS=2 NTASKS=4 NTASKS_PER_GPU=2 NTASKS_PER_TRES=2",
		"-N2 --hint=nomultithread":              "HINT=nomultithread NTASKS=2 THREADS_PER_CORE=1",
		"-N2 --sockets-per-node=2":              "NTASKS=4",
		"--threads-per-core=1":                  "THREADS_PER_CORE=1",
		"--gres=gpu:4 --gpus-per-task=1":        "GPUS_PER_TASK=1 TRES_PER_TASK=gres/gpu=1",
		"--open-mode=append --gpu-bind=closest": "GPU_BIND=closest OPEN_MODE=a",
	} {
		var wanted []string
		for variable := range strings.FieldsSeq(want) {
			wanted = append(wanted, "SLURM_"+variable, "ROWEL_"+variable)
		}
		slices.Sort(wanted)
		if got := apply(t, strings.Fields(options)...).JobVariables(); !slices.Equal(got, wanted) {
			t.Errorf("%s: salloc gets %q, want %q", options, got, wanted)
		}
		if got, _ := passedOn(t, nil, strings.Fields(options)...); !slices.Equal(got, wanted) {
			t.Errorf("%s: the job gets %q, want %q", options, got, wanted)
		}
	}
}

func TestStepVariablesDoNotReachOtherJobs(t *testing.T) {
	const job = "SLURM_JOB_ID=7 ROWEL_JOB_ID=7 ROWEL_NTASKS=2 ROWEL_IMPLIED=NTASKS ROWEL_NODENAME=n1 "
	for environment, want := range map[string]string{
		job + "SLURM_CPU_BIND=none": "SLURM_CPU_BIND=none",
		job + "SLURM_STEP_ID=0 SLURM_STEPID=0 ROWEL_STEP_KEY=1 SLURM_PROCID=3 SLURM_CPU_BIND_LIST=0x1 PMI_FD=3 " +
			"PMIX_RANK=3 PMIX_MCA_psec=native SLURM_MPI_TYPE=pmix": "PMIX_MCA_psec=native SLURM_MPI_TYPE=pmix",
	} {
		if got, _ := passedOn(t, strings.Fields(environment)); strings.Join(got, " ") != want {
			t.Errorf("from %s a job gets %q, want %s", environment, got, want)
		}
	}
}
