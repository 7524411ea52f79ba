package batch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestLayoutOptionsShapeTheJob(t *testing.T) {
	type shape struct {
		tasks  uint32
		gres   core.Gres
		layout core.CPULayout
	}
	whole := core.CPULayout{ThreadsPerCore: 1}
	for options, want := range map[string]shape{
		"--hint=compute_bound":                           {1, "", whole},
		"--ntasks-per-core=1 --hint=exclusive":           {1, "", core.CPULayout{ThreadsPerCore: 1, IdleThreadMemory: true}},
		"--hint=nomultithread --ntasks-per-core=2":       {1, "", core.CPULayout{}},
		"--hint=nomultithread --cpu-bind=cores":          {1, "", core.CPULayout{}},
		"--hint=nomultithread --cpu-bind=verbose":        {1, "", whole},
		"--threads-per-core=1 --hint=multithread":        {1, "", whole},
		"-n4 --ntasks-per-core=2":                        {4, "", core.CPULayout{}},
		"-N2 --sockets-per-node=2 --ntasks-per-socket=3": {12, "", core.CPULayout{Sockets: 2, TasksPerSocket: 3}},
		"-B 2:2-4:1":                                    {4, "", core.CPULayout{Sockets: 2, CoresPerSocket: 2, ThreadsPerCore: 1}},
		"--ntasks-per-socket=3":                         {1, "", core.CPULayout{TasksPerSocket: 3}},
		"--gres=gpu:2 --ntasks-per-gpu=3":               {6, "gpu:2", core.CPULayout{}},
		"--gres=gpu:2 --ntasks-per-gpu=3 -w n[1-2]":     {12, "gpu:2", core.CPULayout{}},
		"--gres=gpu:2 --ntasks-per-gpu=2 -n2":           {4, "gpu:2", core.CPULayout{}},
		"--gres=gpu:2 --ntasks-per-gpu=2 -n3":           {3, "gpu:2", core.CPULayout{}},
		"-c2 --ntasks-per-core=1":                       {1, "", core.CPULayout{ThreadsPerCore: 1, SiblingThreads: true}},
		"-B *:8 -c4":                                    {2, "", core.CPULayout{CoresPerSocket: 8}},
		"--sockets-per-node=2 --gpus-per-socket=a100:2": {2, "gpu:a100:4", core.CPULayout{Sockets: 2}},
		"--gres=gpu:2 --gpus-per-node=3":                {1, "gpu:2", core.CPULayout{}},
		"--gres=gpu --gres-flags=disable-binding":       {1, "gpu:1", core.CPULayout{IgnoreGPUs: true}},
	} {
		spec, _, err := submit(t, strings.Fields(options)...)
		if got := (shape{spec.Tasks, spec.Gres, spec.On().Layout}); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", options, got, err, want)
		}
	}
}

func applyBinding(r *Request, words ...string) error {
	settings, err := Site(nil).match(words)
	if err != nil {
		return err
	}
	return r.Apply(settings)
}

func TestInvalidBindingIsRefusedWithARemedy(t *testing.T) {
	for option, want := range map[string]string{
		"--cpu-bind=help":          "map_cpu:LIST",
		"--cpu-bind=map_cpu:":      "invalid ID",
		"--cpu-bind=mask_cpu:0xg":  "such as 0x0f",
		"--cpu-bind=map_cpu:0*0":   "write it as 0*4",
		"--mem-bind=closest":       "map_mem:LIST",
		"--gpu-bind=single:0":      "invalid count",
		"--tres-bind=gres/nic:map": "only GPUs",
		"--gres-flags=strict":      "use enforce-binding",
		"-B1:1:1:1":                "whole number",
	} {
		if err := applyBinding(New(time.Time{}), option); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", option, err, want)
		}
	}
}

func TestSlurmHintAppliesUnlessItIsTheOuterJobs(t *testing.T) {
	for environment, want := range map[string]int{
		"SLURM_HINT=nomultithread": 1, "SLURM_HINT=nomultithread ROWEL_HINT=nomultithread": 0,
	} {
		if settings, err := Variables(strings.Fields(environment)); err != nil || len(settings) != want {
			t.Errorf("%s: got %v, %v; want %d settings", environment, settings, err, want)
		}
	}
}

func FuzzBindingOptions(f *testing.F) {
	for i := range bindingOptions() {
		f.Add(uint8(i), "2")
	}
	f.Add(uint8(6), "2:*:1-2")
	f.Add(uint8(12), "gres/gpu:verbose,map:0,1")
	f.Fuzz(func(t *testing.T, which uint8, value string) {
		options, r := bindingOptions(), New(time.Time{})
		if r.Apply([]Setting{{&options[int(which)%len(options)], value}}) != nil {
			return
		}
		job, _, err := r.Submission(core.Payload{Argv: []string{"true"}}, "true", Submitter{User: "alice", Directory: "/"})
		if cpu := r.binding.cpu; err == nil && cpu != "" && !slices.Contains(job.Payload.Environment, "SLURM_CPU_BIND="+cpu) {
			t.Errorf("--cpu-bind=%q does not reach the job", cpu)
		}
	})
}
